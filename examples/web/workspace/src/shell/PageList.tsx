import { newDocumentId } from "crdt-wasm";
import { ChevronDown, ChevronRight, FileText, SquareKanban } from "lucide-react";
import { memo, useState } from "react";

import { noteCopy } from "../data/copies";
import type { PageNode, Pages } from "../data/schema";
import { neighbours, type Side, titleOf } from "../data/tree";
import { linkTo } from "../route";
import { dragSource, dropTarget } from "../trees/dragging";
import { type Move, moving, upAndDown } from "../trees/moves";
import { IconButton } from "../ui/IconButton";
import { Menu, type MenuItem } from "../ui/Menu";

interface Shared {
  pages: Pages;
  current?: string;
}

export function PageList({ nodes, ...shared }: Shared & { nodes: readonly PageNode[] }) {
  return <ul>{nodes.map((node) => <PageRow key={node.id} node={node} {...shared} />)}</ul>;
}

// In a snapshot, a node stays the same object until it changes. So an edit draws only the rows above it again.
const PageRow = memo(function PageRow({ pages, node, current }: Shared & { node: PageNode }) {
  const { id, data, children } = node;
  // A new child unfolds its parent.
  const [foldedAt, setFoldedAt] = useState(0);
  const isOpen = children.length > foldedAt;
  const { handle, items } = moving(pages, id, () => movesOf(pages, id));
  return (
    <li>
      <div className="row" {...dragSource(pages, id)} {...dropTarget(pages, id, sideAt)}>
        {children.length > 0 && (
          <IconButton
            icon={isOpen ? ChevronDown : ChevronRight}
            label={`Pages in ${titleOf(node)}`}
            aria-expanded={isOpen}
            onClick={() => setFoldedAt(isOpen ? children.length : 0)}
          />
        )}
        <a href={linkTo(data.key)} aria-current={id === current ? "page" : undefined} {...handle}>
          {data.isBoard ? <SquareKanban /> : <FileText />}
          <span>{titleOf(node)}</span>
        </a>
        <Menu label={`Actions for ${titleOf(node)}`} items={() => [...creating(pages, id), ...items()]} />
      </div>
      {isOpen && <PageList pages={pages} nodes={children} current={current} />}
    </li>
  );
});

export function creating(pages: Pages, parent: string): MenuItem[] {
  const create = (isBoard: boolean) => {
    const key = newDocumentId();
    noteCopy(key);
    pages.create(parent, { key, isBoard });
    location.assign(linkTo(key));
  };
  const where = parent === "root" ? "" : " inside";
  return [
    { label: `New page${where}`, run: () => create(false) },
    { label: `New board${where}`, run: () => create(true) },
  ];
}

function movesOf(pages: Pages, id: string): Move[] {
  const parent = pages.parentOf(id);
  return [
    ...upAndDown(pages, id),
    { key: "ArrowRight", where: "into the page above", side: "inside", target: neighbours(pages, id)[0] },
    { key: "ArrowLeft", where: "out", side: "after", target: parent === "root" ? undefined : parent },
  ];
}

function sideAt({ y }: { y: number }): Side {
  if (y < 0.25) return "before";
  return y > 0.75 ? "after" : "inside";
}
