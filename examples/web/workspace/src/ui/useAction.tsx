import { useCallback, useState } from "react";

import { messageOf } from "./Pending";

/** Runs what may take a while or fail. `run` says whether it worked, and `problem` is the element that says why not. */
export function useAction() {
  const [state, setState] = useState({ isBusy: false, message: "" });
  const run = useCallback(async (action: () => unknown) => {
    setState({ isBusy: true, message: "" });
    try {
      await action();
      setState({ isBusy: false, message: "" });
      return true;
    } catch (error) {
      setState({ isBusy: false, message: messageOf(error) });
      return false;
    }
  }, []);
  return { run, isBusy: state.isBusy, problem: state.message && <p className="problem" role="alert">{state.message}</p> };
}
