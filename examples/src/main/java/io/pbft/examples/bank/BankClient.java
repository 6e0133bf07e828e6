package io.pbft.examples.bank;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.examples.bank.BankApi.Account;
import io.pbft.examples.bank.BankApi.Get;
import io.pbft.examples.bank.BankApi.Open;
import io.pbft.examples.bank.BankApi.Transfer;
import java.nio.file.Path;

/**
 * Sends one request to the bank as client 0 and prints the resulting balance. Usage: {@code BankClient DIRECTORY open
 * ACCOUNT AMOUNT}, {@code ... transfer FROM TO AMOUNT} or {@code ... balance ACCOUNT}.
 */
public final class BankClient {
    private BankClient() {}

    public static void main(String[] args) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(Path.of(args[0]), 0))) {
            TypedClient bank = new TypedClient(client, "bank");
            Account account = switch (args[1]) {
                case "open" -> bank.call(new Open(args[2], Long.parseLong(args[3])));
                case "transfer" -> bank.call(new Transfer(args[2], args[3], Long.parseLong(args[4])));
                case "balance" -> bank.query(new Get(args[2]));
                default -> throw new IllegalArgumentException("expected open, transfer or balance, found " + args[1]);
            };
            System.out.println(account.balance());
        }
    }
}
