import { useField } from "crdt-wasm/react";
import { FlaskConical, Plus } from "lucide-react";
import { useEffect } from "react";

import type { Pages } from "../data/schema";
import { useSession } from "../data/session";
import icon from "../icon.svg";
import { Bin } from "../trees/Bin";
import { Avatar } from "../ui/Avatar";
import { Menu } from "../ui/Menu";
import { Copies } from "./Copies";
import { Logout } from "./Logout";
import { creating, PageList } from "./PageList";

/** `onLeave` is called when the user has chosen a page. */
export function Sidebar({ pages, current, onLeave }: { pages: Pages; current?: string; onLeave: () => void }) {
  const { user, settings } = useSession();
  const { root } = useField(pages);
  useEffect(() => {
    addEventListener("hashchange", onLeave);
    return () => removeEventListener("hashchange", onLeave);
  }, [onLeave]);
  return (
    <nav className="sidebar" aria-label="Workspace">
      <button className="skip" onClick={() => document.querySelector<HTMLElement>("main input")?.focus()}>Skip to the page</button>
      <p className="brand"><img src={icon} alt="" width={24} height={24} />Team workspace</p>
      <div className="caption">
        Pages
        <Menu icon={Plus} label="Create" items={() => creating(pages, "root")} />
      </div>
      <div className="pages" onClick={({ target }) => (target as Element).closest("a") && onLeave()}>
        <PageList pages={pages} nodes={root} current={current} />
      </div>
      <Bin label="Bin" tree={pages} onRestore={(id) => pages.restore(id)} />
      {settings.scenes && <a className="button" href={settings.scenes}><FlaskConical />Scenes: how it works</a>}
      <Copies pages={pages} />
      <div className="account">
        <Avatar name={user} />
        <span className="name">{user}</span>
        <Logout pages={pages} />
      </div>
    </nav>
  );
}
