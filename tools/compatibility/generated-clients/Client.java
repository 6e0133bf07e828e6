import java.math.BigDecimal;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.*;

/** Calls Desk through the generated client. The arguments are the gateway's URL and the active version. Needs -ea. */
public final class Client {
    public static void main(String[] args) throws Exception {
        ApiClient client = new ApiClient().setBasePath(args[0]).setReadTimeout(70_000);
        client.addDefaultHeader("Authorization", "Bearer " + System.getenv("PBFT_GATEWAY_TOKEN"));
        DefaultApi desk = new DefaultApi(client);
        BigDecimal amount = new BigDecimal("12345678901234567890.10");
        BigDecimal units = new BigDecimal("18446744073709551617");
        TermsInput terms = new TermsInput()
                .issued(OffsetDateTime.parse("2030-01-31T10:00:00Z"))
                .due(LocalDate.parse("2030-02-28"))
                .reminder(LocalDateTime.parse("2030-02-20T09:00:00"))
                .closing("17:00:00")
                .opening("09:00:00+01:00")
                .grace("PT1H")
                .days(28)
                .fees(Map.of("1", amount))
                .discount(amount);
        IssuePayment card = new IssuePayment(new PaymentCardInput().type(PaymentCardInput.TypeEnum.CARD).number("7"));
        Issue issue = new Issue().amount(amount).units(units).payment(card).terms(terms);

        Bill bill = desk.issue(issue, "java-" + args[1], true).getResult();
        assert bill.getAmount().equals(amount) && bill.getUnits().equals(units) : bill;
        assert bill.getTerms().toJson().equals(terms.toJson()) : bill;
        assert bill.getPayment().getPaymentCard().getNumber().equals("7") : bill;
        assert "new".equals(bill.getAdditionalProperty("note")) == args[1].equals("2") : bill;
        assert desk.find(Map.of(), null, null).getResult().equals(bill);
        PageOfBill bills = desk.bills(Map.of(), null, null).getResult();
        assert bills.getRows().equals(List.of(bill)) : bills;
        PageOfString names = desk.names(Map.of(), null, null).getResult();
        assert names.getNext().equals("more") : names;
        desk.clear(Map.of(), null, null);
        assert desk.find(Map.of(), null, null).getResult() == null;
        try {
            throw new AssertionError(desk.clear(Map.of(), null, null));
        } catch (ApiException e) {
            assert PbftFailure.fromJson(e.getResponseBody()).getCode().equals("NO_BILL") : e;
        }
        System.out.println("Java passed with version " + args[1]);
    }
}
