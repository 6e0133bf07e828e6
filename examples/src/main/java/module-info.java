/** An example bank service, with programs that run its replicas and a client. */
module io.pbft.examples {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;

    // Exported so that the JSON format can access the operation records.
    exports io.pbft.examples.bank;

    provides io.pbft.replica.service.ServiceProvider with
            io.pbft.examples.bank.BankProvider;
}
