// Sends numbers that a double cannot represent, and prints the result after JSON.parse has read it.
const body = JSON.stringify({ amount: { $number: String(2n ** 63n - 1n) }, rate: { $number: '0.10000000000000000001' } });
const url = `http://127.0.0.1:${process.argv[2]}/v1/services/echo/operations?numbers=string`;
const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${process.argv[3]}` };
fetch(url, { method: 'POST', headers, body })
    .then((response) => response.json())
    .then(({ result }) => console.log(BigInt(result.amount) + 1n + ' ' + result.rate));
