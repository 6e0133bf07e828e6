// Calls Desk through the generated client. The arguments are the gateway's URL and the active version.
package main

import (
	"context"
	api "desk"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"
)

func must[T any](answer T, _ *http.Response, err error) T {
	check(err == nil, err)
	return answer
}

func check(valid bool, found any) {
	if !valid {
		panic(fmt.Sprintf("unexpected: %+v", found))
	}
}

func main() {
	config, version := api.NewConfiguration(), os.Args[2]
	config.Servers = api.ServerConfigurations{{URL: os.Args[1]}}
	config.AddDefaultHeader("Authorization", "Bearer "+os.Getenv("PBFT_GATEWAY_TOKEN"))
	desk, ctx, empty := api.NewAPIClient(config).DefaultAPI, context.Background(), map[string]any{}
	const amount, units = "12345678901234567890.10", "18446744073709551617"
	terms := api.TermsInput{
		Issued: time.Now(), Due: "2030-02-28", Reminder: "2030-02-20T09:00:00", Closing: "17:00:00",
		Opening: "09:00:00+01:00", Grace: "PT1H", Days: 28, Fees: map[string]json.Number{"1": amount},
	}
	terms.SetDiscount(amount)
	card := api.IssuePayment{PaymentCardInput: &api.PaymentCardInput{Type: "Card", Number: "7"}}
	issue := api.Issue{Amount: amount, Units: units, Payment: card, Terms: terms}

	bill := must(desk.Issue(ctx).Issue(issue).IdempotencyKey("go-" + version).Receipt(true).Execute()).Result
	check(bill.Amount == amount && bill.Units == units, bill)
	check(bill.Terms.GetDiscount() == amount && bill.Terms.Fees["1"] == amount, bill)
	check(bill.Terms.Issued.Equal(terms.Issued) && bill.Payment.PaymentCard.Number == "7", bill)
	check((bill.AdditionalProperties["note"] == "new") == (version == "2"), bill)
	var bills api.PageOfBill = must(desk.Bills(ctx).Body(empty).Execute()).Result
	check(bills.Rows[0].Amount == amount, bills)
	var names api.PageOfString = must(desk.Names(ctx).Body(empty).Execute()).Result
	check(names.GetNext() == "more", names)
	must(desk.Clear(ctx).Body(empty).Execute())
	found := must(desk.Find(ctx).Body(empty).Execute()).Result.Get()
	check(found == nil, found)
	_, _, err := desk.Clear(ctx).Body(empty).Execute()
	check(*err.(*api.GenericOpenAPIError).Model().(api.PbftFailure).Code == "NO_BILL", err)
	fmt.Println("Go passed with version", version)
}
