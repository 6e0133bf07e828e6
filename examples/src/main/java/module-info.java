/** The example services, a bank and an asset registry, with their clients. */
module io.pbft.examples {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;

    // Exported so that the JSON format can access the operation records.
    exports io.pbft.examples.bank;
    exports io.pbft.examples.registry;

    provides io.pbft.replica.service.ServiceProvider with
            io.pbft.examples.bank.BankService;
}
