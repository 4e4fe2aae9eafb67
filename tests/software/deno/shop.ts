// Serves http_store.py, with a file for each order.
const home = Deno.env.get("HOME")!;

Deno.serve({ hostname: Deno.env.get("LISTEN"), port: 8080 }, async (request) => {
  if (request.method === "POST") {
    const order = await request.text();
    const path = `${home}/${encodeURIComponent(order)}.order`;
    await Deno.writeTextFile(path, `${order}\n`);
    for (const name of [path, home]) {
      using file = await Deno.open(name);
      await file.sync();
    }
    return new Response();
  }
  const files = (await Array.fromAsync(Deno.readDir(home))).filter((file) => file.name.endsWith(".order"));
  const orders = await Promise.all(files.map((file) => Deno.readTextFile(`${home}/${file.name}`)));
  return new Response(orders.join(""));
});
