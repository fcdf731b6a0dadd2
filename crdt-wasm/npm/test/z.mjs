import { t } from "crdt-wasm";
import { withPeople } from "./conflicts/people.mjs";
for (const rev of [0,1,0,1]) await withPeople(["Ann","Bob"], {x:t.lwwRegister()}, true, async (p, meet) => {
  p[0].doc.root.x.set("a"); await meet();
  p.forEach(q=>q.documents.pause());
  p.forEach(q=>q.doc.onSpan?.(s=>0));
  p[rev].doc.root.x.clear(); p[1-rev].doc.root.x.set("b");
  p.forEach(q=>q.doc.onChange(b=>console.log(q.name,"change")));
  await meet(); console.log(JSON.stringify(p[1].doc.inspect()).slice(0,900));
  for (const q of p) await q.close();
  console.log(rev, p.map(q=>q.reports.length));
});
