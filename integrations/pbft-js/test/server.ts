import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

export type Step = (response: ServerResponse) => unknown;

export function json(status: number, body: object): Step {
  return (response) => response.writeHead(status).end(JSON.stringify(body));
}

async function listen(listener?: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Serves until the end of the test, and returns the server's address. */
export async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const { server, url } = await listen(listener);
  t.after(() => server.close().closeAllConnections());
  return url;
}

/** Answers each request with the next step, and records it. */
export async function script(t: TestContext, ...steps: Step[]) {
  const requests: { url: string; key: unknown; body: string }[] = [];
  const url = await serve(t, (request, response) => {
    void text(request).then((body) => {
      requests.push({ url: `${request.url}`, key: request.headers['idempotency-key'], body });
      (steps.shift() ?? json(400, { outcome: 'rejected', error: 'the script has ended' }))(response);
    });
  });
  return { url, requests };
}

export async function closedPort(): Promise<string> {
  const { server, url } = await listen();
  await once(server.close(), 'close');
  return url;
}
