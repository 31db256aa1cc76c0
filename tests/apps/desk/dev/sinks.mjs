// A mail relay and a webhook receiver that print what they get.
import http from "node:http";
import net from "node:net";
import readline from "node:readline";

net.createServer((socket) => {
  let mail;
  socket.on("error", () => {}).write("220 sink\r\n");
  readline.createInterface({ input: socket, crlfDelay: Infinity }).on("error", () => {}).on("line", (line) => {
    if (mail && line !== ".") return mail.push(line);
    if (mail) console.log("mail", mail.filter((header) => /^(To|Subject):/.test(header)).join(" | "));
    mail = line === "DATA" ? [] : undefined;
    socket.write(mail ? "354 go on\r\n" : "250 ok\r\n");
  });
}).listen(process.env.SMTP_PORT ?? 2525, "127.0.0.1");

http.createServer(async (request, response) => {
  console.log("hook", request.url, request.headers["idempotency-key"], String(Buffer.concat(await request.toArray())));
  response.writeHead(204).end();
}).listen(process.env.RECEIVER_PORT ?? 2526, "127.0.0.1");
