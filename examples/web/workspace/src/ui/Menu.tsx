import { Ellipsis, type LucideIcon } from "lucide-react";
import { type KeyboardEvent, useState } from "react";

import { IconButton } from "./IconButton";

export interface MenuItem {
  label: string;
  /** Without it, the item is disabled. */
  run?: () => void;
  keys?: string;
}

/** Below its button, as far as the window has room. */
function show(menu: HTMLElement | null) {
  if (!menu) return;
  menu.showPopover();
  const { left, bottom } = menu.previousElementSibling!.getBoundingClientRect();
  menu.style.left = `${Math.min(left, innerWidth - menu.offsetWidth - 8)}px`;
  menu.style.top = `${Math.min(bottom + 4, innerHeight - menu.offsetHeight - 8)}px`;
  menu.querySelector<HTMLElement>("button:enabled")?.focus();
}

function onKeyDown(event: KeyboardEvent<HTMLElement>) {
  if (event.key === "Tab") event.currentTarget.hidePopover();
  if (event.key !== "ArrowUp" && event.key !== "ArrowDown") return;
  event.preventDefault();
  const buttons = Array.from(event.currentTarget.querySelectorAll<HTMLElement>("button:enabled"));
  const index = buttons.indexOf(event.target as HTMLElement) + (event.key === "ArrowUp" ? -1 : 1);
  buttons.at(index % buttons.length)?.focus();
}

export function Menu({ label, icon = Ellipsis, items }: { label: string; icon?: LucideIcon; items: () => MenuItem[] }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <IconButton icon={icon} label={label} aria-haspopup="menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)} />
      {isOpen && (
        <div
          ref={show}
          role="menu"
          popover="auto"
          aria-label={label}
          onToggle={({ newState }) => setOpen(newState === "open")}
          onClickCapture={({ currentTarget }) => currentTarget.hidePopover()}
          onKeyDown={onKeyDown}
        >
          {items().map((item) => (
            <button key={item.label} role="menuitem" disabled={!item.run} onClick={item.run}>
              {item.label}
              <kbd>{item.keys}</kbd>
            </button>
          ))}
        </div>
      )}
    </>
  );
}
