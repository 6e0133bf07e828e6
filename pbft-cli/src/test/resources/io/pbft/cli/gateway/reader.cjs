// Follows the echo service from now on, and prints the body of its first event.
const { EventSource } = require('eventsource');

const source = new EventSource(`http://127.0.0.1:${process.argv[2]}/v1/services/echo/events`, {
    fetch: (url, init) => fetch(url, { ...init, headers: { ...init.headers, Authorization: `Bearer ${process.argv[3]}` } }),
});
// The library's timer for a reconnection does not keep Node running.
const keepRunning = setInterval(() => {}, 60_000);
let connections = 0;
source.onopen = () => console.error(`open ${++connections}`);
source.onmessage = (message) => {
    console.log(JSON.stringify(JSON.parse(message.data).body));
    source.close();
    clearInterval(keepRunning);
};
