import { type ChainedCommands, type Editor, useEditorState } from "@tiptap/react";
import { Bold, Code, Heading2, Heading3, Italic, List, ListOrdered, ListTodo, type LucideIcon, Redo2, Strikethrough, Table, TextQuote, Undo2 } from "lucide-react";
import type { ReactNode } from "react";

import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";

type Command = (chain: ChainedCommands) => ChainedCommands;

const FORMATS: { label: string; icon: LucideIcon; type: string; attrs?: object; toggle: Command }[] = [
  { label: "Bold", icon: Bold, type: "bold", toggle: (chain) => chain.toggleBold() },
  { label: "Italic", icon: Italic, type: "italic", toggle: (chain) => chain.toggleItalic() },
  { label: "Strikethrough", icon: Strikethrough, type: "strike", toggle: (chain) => chain.toggleStrike() },
  { label: "Code", icon: Code, type: "code", toggle: (chain) => chain.toggleCode() },
  { label: "Heading", icon: Heading2, type: "heading", attrs: { level: 2 }, toggle: (chain) => chain.toggleHeading({ level: 2 }) },
  { label: "Subheading", icon: Heading3, type: "heading", attrs: { level: 3 }, toggle: (chain) => chain.toggleHeading({ level: 3 }) },
  { label: "Bullet list", icon: List, type: "bulletList", toggle: (chain) => chain.toggleBulletList() },
  { label: "Numbered list", icon: ListOrdered, type: "orderedList", toggle: (chain) => chain.toggleOrderedList() },
  { label: "Task list", icon: ListTodo, type: "taskList", toggle: (chain) => chain.toggleTaskList() },
  { label: "Quote", icon: TextQuote, type: "blockquote", toggle: (chain) => chain.toggleBlockquote() },
];

const TABLE: Record<string, Command> = {
  "Insert a table": (chain) => chain.insertTable(),
  "Add a row": (chain) => chain.addRowAfter(),
  "Add a column": (chain) => chain.addColumnAfter(),
  "Delete the row": (chain) => chain.deleteRow(),
  "Delete the column": (chain) => chain.deleteColumn(),
  "Delete the table": (chain) => chain.deleteTable(),
};

export function Toolbar({ editor, children }: { editor: Editor; children: ReactNode }) {
  const { active, canUndo, canRedo } = useEditorState({
    editor,
    selector: () => ({ active: FORMATS.map(({ type, attrs }) => editor.isActive(type, attrs)), canUndo: editor.can().undo(), canRedo: editor.can().redo() }),
  });
  const run = (command: Command) => () => command(editor.chain().focus()).run();
  const tableItems = () => Object.entries(TABLE).map(([label, command]) => ({ label, run: command(editor.can().chain()).run() ? run(command) : undefined }));
  return (
    <div className="toolbar" role="group" aria-label="Formatting">
      <IconButton icon={Undo2} label="Undo" disabled={!canUndo} onClick={run((chain) => chain.undo())} />
      <IconButton icon={Redo2} label="Redo" disabled={!canRedo} onClick={run((chain) => chain.redo())} />
      {FORMATS.map(({ label, icon, toggle }, at) => <IconButton key={label} icon={icon} label={label} aria-pressed={active[at]} onClick={run(toggle)} />)}
      <Menu icon={Table} label="Table" items={tableItems} />
      {children}
    </div>
  );
}
