import { X } from "lucide-react";
import type { ReactNode } from "react";
import { createPortal } from "react-dom";

import { IconButton } from "./IconButton";

function show(dialog: HTMLDialogElement) {
  dialog.showModal();
  // This gives the focus back.
  return () => dialog.close();
}

export function Dialog({ title, className, onClose, children }: { title: string; className?: string; onClose: () => void; children: ReactNode }) {
  // Its owner may be hidden when the window narrows.
  return createPortal(
    <dialog ref={show} className={className} aria-label={title} onCancel={onClose}>
      <h2>{title}</h2>
      {children}
      <IconButton icon={X} label="Close" onClick={onClose} />
    </dialog>,
    document.body,
  );
}
