'use strict';
// All data reaches the page through textContent, so keys and values are never parsed as HTML.
const byId = id => document.getElementById(id);

function element(tag, text, properties) {
  return Object.assign(document.createElement(tag), {textContent: text}, properties);
}

function table(rows) {
  const list = element('dl', '');
  for (const [name, value] of Object.entries(rows)) {
    if (value !== undefined) list.append(element('dt', name), element('dd', value));
  }
  return list;
}

async function request(path, options) {
  const response = await fetch(path, options);
  if (!response.ok) throw new Error(await response.text());
  return response;
}

async function refresh() {
  try {
    const status = await (await request('status')).json();
    const head = status.head;
    byId('head').replaceChildren(head ? table({
      'Sequence number': head.seq, 'Era': head.era, 'Entries': head.entries, 'Ledger root': head.root,
      'State root': head.stateRoot, 'Signed by replicas': head.replicas.join(', '),
      'Replayed up to': status.replayedSeq, 'Missing entries': status.missingEntries || undefined,
    }) : element('p', 'The observer has no certified head yet.'));
    byId('problems').textContent = [
      status.keyReadProblem && 'Keys are unavailable, because ' + status.keyReadProblem,
      status.sourceFailure && 'Cannot copy from ' + status.sourceFailure,
    ].filter(Boolean).join('\n');
  } catch (error) {
    byId('problems').textContent = 'The observer does not respond: ' + error.message;
  }
  setTimeout(refresh, 2000);
}

/** Shows the result of a form's latest lookup, and drops the results of earlier ones. */
function onLookup(name, lookUp) {
  let latest = 0;
  byId(name + '-form').addEventListener('submit', async event => {
    event.preventDefault();
    const number = ++latest;
    const result = byId(name + '-result');
    result.replaceChildren();
    const nodes = await lookUp().catch(error => [element('p', error.message, {className: 'problem'})]);
    if (number === latest) result.replaceChildren(...nodes);
  });
}

onLookup('key', async () => {
  const bytes = new TextEncoder().encode(byId('key').value);
  const hex = Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');
  const query = new URLSearchParams({hex, service: byId('service').value});
  const found = await (await request('key?' + query)).json();
  return [
    element('p', `The key is ${found.present ? 'present' : 'absent'} at sequence number ${found.headSeq}.`),
    table({'Value': found.value, 'Value (hex)': found.valueHex}),
    element('a', 'Download a proof for the latest head', {href: 'proof/key?' + query, download: 'key.proof'}),
  ];
});

let proofUrl = '';
onLookup('receipt', async () => {
  const post = {method: 'POST', body: byId('receipt').files[0]};
  const found = await (await request('receipt', post)).json();
  const proof = await (await request('proof/inclusion', post)).blob();
  URL.revokeObjectURL(proofUrl);
  proofUrl = URL.createObjectURL(proof);
  return [
    element('p', `The ledger includes this operation in entry ${found.entry}.`),
    table({'Sequence number': found.seq, 'Agreed time': found.time, 'Client': found.client, 'Outcome': found.outcome}),
    element('a', 'Download the inclusion proof', {href: proofUrl, download: 'receipt.proof'}),
  ];
});

refresh();
