/** The example services, a bank, an asset registry and a private sale, with their clients. */
module io.pbft.examples {
    requires transitive io.pbft.client;
    requires transitive io.pbft.replica;
    requires org.bouncycastle.provider;

    // Exported so that the JSON format can access the operation records.
    exports io.pbft.examples.bank;
    exports io.pbft.examples.registry;
    exports io.pbft.examples.sale;

    provides io.pbft.replica.service.ServiceProvider with
            io.pbft.examples.bank.BankService;
}
