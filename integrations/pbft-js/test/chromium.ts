import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { serve } from './server.ts';

const PACKAGE = join(import.meta.dirname, '..');
const imports = {
  '@pbft/client': '/target/index.js',
  '@noble/ed25519': '/node_modules/@noble/ed25519/index.js',
  'eventsource-parser': '/node_modules/eventsource-parser/dist/index.js',
};

export const NO_CHROMIUM = spawnSync('chromium', ['--version']).error ? 'chromium is not on the PATH' : false;

/** Runs the body of an async function in a page that can import the built package. Returns its result or error. */
export async function runInChromium(t: TestContext, body: string): Promise<unknown> {
  execFileSync('npm', ['run', 'prepack'], { cwd: PACKAGE });
  const page = `<!doctype html><meta charset="utf-8"><script type="importmap">${JSON.stringify({ imports })}</script>
    <script type="module">
      const report = await (async () => { ${body} })().catch((error) => error.stack);
      await fetch('/report', { method: 'POST', body: JSON.stringify(report) });
    </script>`;
  const report = Promise.withResolvers();
  const url = await serve(t, (request, response) => {
    const file = join(PACKAGE, new URL(`${request.url}`, url).pathname);
    if (request.url === '/report') {
      report.resolve(json(request));
    } else if (file.endsWith('.js') && existsSync(file)) {
      response.writeHead(200, { 'Content-Type': 'text/javascript' }).end(readFileSync(file));
    } else {
      response.writeHead(200, { 'Content-Type': 'text/html' }).end(page);
    }
  });

  using profile = mkdtempDisposableSync(join(tmpdir(), 'pbft-chromium-'));
  const options = ['--headless', '--disable-gpu', '--disable-background-networking', '--disable-component-update'];
  const sandbox = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  const chromium = spawn('chromium', [...options, ...sandbox, `--user-data-dir=${profile.path}`, url]);
  let log = '';
  chromium.stderr.on('data', (text) => (log += text));
  // The pipes close once the child processes have also exited, and no longer write to the profile.
  const closed = once(chromium, 'close');
  try {
    return await Promise.race([report.promise, closed.then(() => `Chromium has exited: ${log}`)]);
  } finally {
    chromium.kill();
    await closed;
  }
}
