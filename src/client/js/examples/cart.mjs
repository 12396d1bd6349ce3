/* A shared cart: a phone and a laptop change it at the same moment, and nothing is lost.
 *
 *     node cart.mjs http://n1:7480 http://n2:7480 */
import { Store } from "../gossamer.mjs";

const putIn = (article) => (now) => {
  const cart = JSON.parse(now ?? "{}");
  return JSON.stringify({ ...cart, [article]: (cart[article] ?? 0) + 1 });
};

const peers = process.argv.slice(2);
const phone = new Store("carts-js", { peers: peers.slice(0, 1) });
const laptop = new Store("carts-js", { peers: peers.slice(-1) });
await phone.delete("ada");
await phone.change("ada", putIn("tea"));
await phone.change("ada", async (now) => {
  // The phone has read the cart, and not yet written it. So it will call this function again.
  if (!now.includes("milk")) await laptop.change("ada", putIn("milk"));
  return putIn("bread")(now);
});
const cart = JSON.parse(await laptop.get("ada"));
for (const article of Object.keys(cart).sort()) console.log(cart[article], article);
