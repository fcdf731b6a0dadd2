import { type FormEvent, useState } from "react";

import { useAction } from "./useAction";

interface Props {
  label: string;
  action: string;
  onSubmit: (text: string) => unknown;
  placeholder?: string;
  maxLength?: number;
  autoFocus?: boolean;
  /** Hides the form, but never with a draft in it. */
  isClosed?: boolean;
}

/** One line and a button. If `onSubmit` throws, the text stays and the error is shown. */
export function LineForm({ label, action, onSubmit, placeholder = label, isClosed, ...input }: Props) {
  const [text, setText] = useState("");
  const { run, isBusy, problem } = useAction();
  const submit = async (event: FormEvent) => {
    event.preventDefault();
    if (await run(() => onSubmit(text.trim()))) setText("");
  };
  if (isClosed && !text) return null;
  return (
    <form className="line" onSubmit={submit}>
      <input {...input} aria-label={label} placeholder={placeholder} value={text} readOnly={isBusy} onChange={({ target }) => setText(target.value)} />
      <button className="primary" disabled={isBusy || !text.trim()}>{action}</button>
      {problem}
    </form>
  );
}
