// Calls the service Agenda through the client that is generated from "pbft service openapi".
import { Api, HttpResponse, PbftFailure } from './Api';

declare const process: { argv: string[] };

async function main() {
  const headers = { Authorization: `Bearer ${process.argv[3]}` };
  const agenda = new Api({ baseUrl: `http://127.0.0.1:${process.argv[2]}`, baseApiParams: { format: 'json', headers } }).v1;
  const title = 'größe';
  const added = await agenda.add(
    {
      title,
      due: '2030-01-31T10:00:00+01:00',
      rule: { type: 'Except', rule: { type: 'Weekly', days: ['FRIDAY', 'MONDAY'] }, weeks: { easter: 7 } },
    },
    { receipt: true },
    { headers: { 'Idempotency-Key': 'generated' } },
  );
  console.log(`${added.data.result.due} ${added.data.receipt !== undefined}`);

  const rule = (await agenda.find({ title })).data.result?.rule;
  if (rule?.type === 'Except' && rule.rule.type === 'Weekly') {
    console.log(`${rule.rule.days.join()} ${rule.weeks['easter'].toFixed()}`);
  }
  console.log((await agenda.titles({})).data.result.join());

  const removed = (await agenda.remove({ title })).data.result;
  console.log(`${removed} ${(await agenda.find({ title })).data.result}`);
  await agenda.remove({ title }).catch((failed: HttpResponse<unknown, PbftFailure>) => {
    console.log(`${failed.status} ${failed.error.code} ${failed.error.error}`);
  });

  // @ts-expect-error The field due is required.
  const incomplete = () => agenda.add({ title });
  // @ts-expect-error An entry has no such field.
  const misspelled = added.data.result.deu;
}

main();
