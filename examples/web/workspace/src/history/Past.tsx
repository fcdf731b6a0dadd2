import { type ReactNode, useEffect, useState } from "react";

import { Pending } from "../ui/Pending";
import { PastBoard } from "./PastBoard";
import { PastText, readText } from "./PastText";
import { compare, type PageVersions, type View } from "./versions";

const board = (before: View, after: View) => <PastBoard before={before.root.board.snapshot().root} after={after.root.board.snapshot().root} />;
const text = (before: View, after: View) => <PastText {...readText(before, after)} />;

/** One version, with what has changed since the one before it. */
export function Past({ versions, id, earlier, isBoard }: { versions: PageVersions; id: number; earlier?: number; isBoard: boolean }) {
  const [content, setContent] = useState<ReactNode>(<Pending />);
  useEffect(() => {
    compare(versions, earlier, id, isBoard ? board : text).then(setContent, (error) => setContent(<Pending error={error} />));
  }, [versions, id, earlier, isBoard]);
  return <section className="past" aria-label="The chosen version" tabIndex={0}>{content}</section>;
}
