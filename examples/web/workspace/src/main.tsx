import { StrictMode } from "react";
import { createRoot } from "react-dom/client";

import "@fontsource-variable/inter/index.css";
import "./ui/ui.css";
import { SessionContext, startSession, storedUser, storeUser } from "./data/session";
import { SignIn } from "./SignIn";
import { messageOf, Pending } from "./ui/Pending";
import { Workspace } from "./Workspace";

const root = createRoot(document.getElementById("app")!);

/** Shows the workspace of the user who is signed in, or asks who that is. */
async function start(name?: string) {
  try {
    // Another tab may have signed in meanwhile. A store holds the documents of one user.
    const user = storedUser() ?? name;
    if (!user) return root.render(<SignIn onName={start} />);
    storeUser(user);
    const session = await startSession(user, leave);
    root.render(
      <StrictMode>
        <SessionContext value={session}>
          <Workspace />
        </SessionContext>
      </StrictMode>,
    );
  } catch (error) {
    root.render(<Pending error={error} />);
  }
}

function leave(deleted: Promise<unknown>) {
  root.render(<p className="blank">Logging out…</p>);
  deleted.then(
    () => start(),
    (error) => root.render(<p className="blank" role="alert">Some of your data is still in this browser: {messageOf(error)}</p>),
  );
}

// Only secure pages can have one: those from https or localhost.
if (import.meta.env.PROD) void navigator.serviceWorker?.register("sw.js");
void start();
