import { type FormEvent, useState } from "react";

import { useAction } from "./useAction";

interface Props {
  label: string;
  action: string;
  onSubmit: (text: string) => unknown;
  placeholder?: string;
  maxLength?: number;
  autoFocus?: boolean;
}

/** One line and a button. If `onSubmit` throws, the text stays and the error is shown. */
export function LineForm({ label, action, onSubmit, placeholder = label, ...input }: Props) {
  const [text, setText] = useState("");
  const { run, isBusy, problem } = useAction();
  const submit = async (event: FormEvent) => {
    event.preventDefault();
    if (await run(() => onSubmit(text.trim()))) setText("");
  };
  return (
    <form className="line" onSubmit={submit}>
      <input {...input} aria-label={label} placeholder={placeholder} value={text} readOnly={isBusy} onChange={({ target }) => setText(target.value)} />
      <button className="primary" disabled={isBusy || !text.trim()}>{action}</button>
      {problem}
    </form>
  );
}
