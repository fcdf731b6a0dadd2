import icon from "./icon.svg";
import { LineForm } from "./ui/LineForm";

export function SignIn({ onName }: { onName: (name: string) => void }) {
  return (
    <main className="sign-in">
      <img src={icon} alt="" width={48} height={48} />
      <h1>Team workspace</h1>
      <p className="hint">Pages and boards that you edit together, online or not. Others see your name at your cursor and in comments.</p>
      <LineForm label="Your name" action="Join" maxLength={40} onSubmit={onName} autoFocus />
    </main>
  );
}
