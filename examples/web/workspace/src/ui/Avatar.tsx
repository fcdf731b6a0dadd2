const COLORS = ["#b4432a", "#2f5fb0", "#8a5a00", "#7a45a8", "#17707c", "#ad3369", "#3f7022"];

export const colorOf = (name: string) => COLORS[Array.from(name).reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % COLORS.length];

export function Avatar({ name }: { name: string }) {
  const [initial] = name.toUpperCase();
  return <span className="avatar" role="img" aria-label={name} title={name} style={{ background: colorOf(name) }}>{initial}</span>;
}
