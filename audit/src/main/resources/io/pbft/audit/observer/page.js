'use strict';
// All data reaches the page as text nodes, so keys and values are never parsed as HTML.
const byId = id => document.getElementById(id);

/**
 * Turns the escapes of visible letters, digits and symbols back into characters. They are shaded, because they may imitate
 * ASCII, and isolated, because right-to-left text would reorder its neighbors. An escaped backslash starts no escape.
 */
function readable(text) {
  return text.split(/(\\\\|(?:\\u\{[0-9a-f]{1,5}\})+)/).map(part => {
    const run = /^(\\u\{[0-9a-f]{1,5}\})+$/.test(part) ? part.match(/[0-9a-f]+/g) : [];
    const decoded = run.map(hex => String.fromCodePoint(parseInt(hex, 16))).join('');
    const visible = /^[[\p{L}\p{M}\p{N}\p{S}]--\p{Default_Ignorable_Code_Point}]+$/v.test(decoded);
    return visible ? Object.assign(document.createElement('bdi'), {textContent: decoded, title: part}) : part;
  });
}

function element(tag, text, properties) {
  const made = Object.assign(document.createElement(tag), properties);
  readable(String(text)).forEach(part => made.append(part));
  return made;
}

function table(rows) {
  const list = element('dl', '');
  for (const [name, value] of Object.entries(rows)) {
    if (value !== undefined) list.append(element('dt', name), element('dd', value));
  }
  return list;
}

/** Moves the token from the link into this tab's storage. A cookie would also reach the other ports of the host. */
function takeToken() {
  const text = location.hash.match(/^#token=(.+)/)?.[1];
  if (!text) return;
  // An escape may come from an encoded link or from the browser, which encodes four characters, or be a part of the token.
  const decode = escapes => text.replace(escapes, escape => decodeURIComponent(escape));
  const candidates = new Set([decode(/%(?!20|7f)[2-7][0-9a-f]/gi), decode(/%(22|3C|3E|60)/g), text]);
  sessionStorage.setItem('token', [...candidates].join(' '));
  history.replaceState(null, '', location.pathname);
}

async function request(path, options) {
  let response;
  for (const token of (sessionStorage.getItem('token') ?? '').split(' ')) {
    // A proxy may add the token itself, and need the header for its own login.
    response = await fetch(path, {...options, headers: token ? {Authorization: 'Bearer ' + token} : {}});
    if (response.ok && token) sessionStorage.setItem('token', token);
    if (response.status !== 401) break;
  }
  if (response.status === 401) {
    throw new Error('The token is missing or wrong. Append #token=TOKEN, percent-encoded, to the address of this page.'
      + " By default, the token is in the file 'token' of the observer's data directory.");
  }
  if (!response.ok) throw new Error(await response.text());
  return response;
}

function duration(seconds) {
  const [size, unit] = [[86400, 'days'], [3600, 'hours'], [60, 'minutes']].find(([each]) => seconds >= 2 * each) ?? [1, 's'];
  return `${Math.floor(seconds / size)} ${unit}`;
}

/** Escapes control and bidirectional characters, because a source chooses the text of its errors. */
const printable = text => text.replace(/[^ -~]/gu, character => `\\u{${character.codePointAt(0).toString(16)}}`);

/** Leaves unchanged content in place, so that a refresh does not clear the user's selection. */
function update(parent, ...nodes) {
  Array.from(parent.children).slice(nodes.length).forEach(old => old.remove());
  nodes.forEach((node, i) => {
    const old = parent.children[i];
    if (!old) parent.append(node);
    else if (old.matches('dl') && node.matches('dl')) update(old, ...node.children);
    else if (!old.isEqualNode(node)) old.replaceWith(node);
  });
}

async function refresh() {
  try {
    const status = await (await request('status', {signal: AbortSignal.timeout(10000)})).json();
    const head = status.head;
    update(byId('cluster'), table({'ID': status.clusterId, 'Organizations': status.organizations.join(', ') || undefined}));
    update(byId('head'), head ? table({
      'Sequence number': head.seq, 'Era': head.era, 'Entries': head.entries, 'Ledger root': head.root,
      'State root': head.stateRoot, 'Signed by replicas': head.replicas.join(', '),
      'Age of last entry': head.timeMillis && `${duration(head.ageSeconds)} (${new Date(head.timeMillis).toISOString()})`,
      'Matched its sources': status.lagSeconds < 5 ? 'just now' : duration(status.lagSeconds) + ' ago, or before the start',
      'Replayed up to': status.replayedSeq, 'Missing entries': status.missingEntries || undefined,
      'Not reproduced': status.unreproduced.map(each => `${each.firstSeq} to ${each.lastSeq} (${each.reason})`).join(', ') || undefined,
      'Pruned entries': status.prunedEntries || undefined,
    }) : element('p', 'The observer has no certified head yet.'));
    const failures = new Set([status.sourceFailure, ...status.failingSources].filter(Boolean));
    update(byId('problems'), element('span', [
      ...status.forks.map(file => `The history has forked. Investigate ${file} with pbft ledger blame.`),
      ...status.retiredKeyConflicts.map(file => `Retired keys signed a different history. Investigate ${file}.`),
      status.keyReadProblem && 'Keys are unavailable, because ' + status.keyReadProblem,
      status.corruptions && `The observer has found corrupt data on its disk ${status.corruptions} times. See its log.`,
      ...Array.from(failures, failure => 'Cannot copy from ' + failure),
    ].filter(Boolean).map(printable).join('\n')));
  } catch (error) {
    update(byId('problems'), element('span', 'Cannot read the status, so any data below is stale. ' + error.message));
    for (const name of byId('head').querySelectorAll('dt')) {
      if (/^(Age|Matched)/.test(name.textContent)) name.nextSibling.textContent = 'unknown';
    }
  }
  setTimeout(refresh, 2000);
}

const describeError = error => [element('p', printable(error.message.trim()), {className: 'problem'})];

/** Makes a link download its target with the token, which the browser would not send by itself. */
function withToken(link, disclosure) {
  link.onclick = async event => {
    event.preventDefault();
    if (disclosure && !confirm(disclosure)) return;
    // The link itself lacks the parameter, so that saving or sharing it cannot skip the question.
    const target = link.href + (disclosure ? '&disclose=true' : '');
    try {
      const href = URL.createObjectURL(await (await request(target)).blob());
      element('a', '', {href, download: link.download}).click();
      URL.revokeObjectURL(href);
    } catch (error) {
      link.after(...describeError(error));
    }
  };
  return link;
}

/** Shows the result of a form's latest lookup, and drops the results of earlier ones. */
function onLookup(name, lookUp) {
  let latest = 0;
  byId(name + '-form').addEventListener('submit', async event => {
    event.preventDefault();
    const number = ++latest;
    const result = byId(name + '-result');
    result.replaceChildren();
    const nodes = await lookUp().catch(describeError);
    if (number === latest) result.replaceChildren(...nodes);
  });
}

function describeChange(change) {
  const rows = table({
    'Time': `${change.time}, sequence number ${change.seq}`, 'Caller': change.caller,
    'Operation': change.operationText, 'Size of operation': change.operationText ? undefined : change.operationBytes,
    'New value': change.valueText, 'Size of new value': change.valueText ? undefined : change.valueBytes,
    'Effect': change.deleted ? 'deleted' : undefined,
  });
  return Object.assign(rows, {className: 'change'});
}

/** Returns one page of a key's changes, and a button that replaces itself with the next page. */
async function changesOf(query, before) {
  const page = await (await request('history?' + query + (before ? '&before=' + before : ''))).json();
  const nodes = page.changes.map(describeChange);
  if (page.unrecordedEntries) {
    nodes.push(element('p', `The observer has no record of ${page.unrecordedEntries} entries, which may have changed`
      + ' the key. Use pbft ledger show with a complete copy.', {className: 'problem'}));
  }
  if (page.older) {
    const more = element('button', `Search from entry ${page.fromEntry} backwards`, {id: 'older'});
    more.onclick = async () => {
      more.disabled = true;
      more.replaceWith(...await changesOf(query, page.older).catch(describeError));
    };
    nodes.push(more);
  } else {
    nodes.push(element('p', 'The search has reached the start of the ledger.'));
  }
  return nodes;
}

onLookup('key', async () => {
  const bytes = new TextEncoder().encode(byId('key').value);
  const hex = Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');
  const query = new URLSearchParams({hex, service: byId('service').value, table: byId('table').value});
  const found = await (await request('key?' + query)).json();
  return [
    element('p', found.statement),
    table({
      'Sequence number': found.headSeq, 'Value': found.valueText,
      'Present in': found.presentIn.map(service => service || 'the unnamed service').join(', ') || undefined,
    }),
    withToken(element('a', 'Download a proof for the latest head', {href: 'proof/key?' + query, download: 'key.proof'}),
      'The proof also discloses other entries of the state, which can belong to any client or service.'
        + ' If its recipient may not read the whole state, use a certified read instead (pbft get --certificate).'
        + ' Download it?'),
    element('h3', 'Changes, newest first'),
    element('p', 'The proof does not cover this list.'),
    ...await changesOf(query).catch(describeError),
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
    table({
      'Sequence number': found.seq, 'Agreed time': found.time, 'Client': found.client, 'Operation': found.operationText,
      'Outcome': found.outcome, 'Result': found.resultText,
    }),
    element('a', 'Download the inclusion proof', {href: proofUrl, download: 'receipt.proof'}),
  ];
});

withToken(byId('download-head'));
addEventListener('hashchange', takeToken);
takeToken();
refresh();
