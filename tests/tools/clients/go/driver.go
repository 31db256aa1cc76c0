// Makes the calls on standard input with the client of oapi-codegen; see check.py.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"os"
)

// call is the input of a call. Each operation uses some of the fields.
type call struct {
	Operation string
	ID        uint64
	IDs       []uint64
	Count     int64
	Text      string
	DryRun    bool
	Currency  Currency
	Details   PictureDetails
	Files     []struct {
		Name string
		Data []byte
	}
	Good    NewGood
	Payment Payment
	Price   Money
	Query   GetGoodsParams
	Shapes  []Shape
}

func main() {
	api := must(NewClientWithResponses(os.Args[1], WithRequestEditorFn(bearer)))
	var calls []call
	check(json.NewDecoder(os.Stdin).Decode(&calls))
	var results [][]any
	for _, c := range calls {
		status, result := send(context.Background(), api, c)
		results = append(results, []any{status, result})
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func send(ctx context.Context, api *ClientWithResponses, c call) (int, any) {
	switch c.Operation {
	case "get_goods":
		r := must(api.GetGoodsWithResponse(ctx, &c.Query))
		return r.StatusCode(), r.JSON200
	case "goods_by_ids":
		r := must(api.GoodsByIdsWithResponse(ctx, &GoodsByIdsParams{Ids: c.IDs}))
		return r.StatusCode(), r.JSON200
	case "get_good":
		language := "de"
		r := must(api.GetGoodWithResponse(ctx, c.ID, &GetGoodParams{AcceptLanguage: &language, Currency: &c.Currency}))
		if r.JSON200 == nil {
			return r.StatusCode(), r.ApplicationproblemJSON404
		}
		return r.StatusCode(), r.JSON200
	case "post_goods":
		r := must(api.PostGoodsWithResponse(ctx, c.Good))
		if r.JSON201 == nil {
			return r.StatusCode(), r.ApplicationproblemJSON409
		}
		return r.StatusCode(), []any{r.Headers201.Location, r.JSON201}
	case "change_price":
		return must(api.ChangePriceWithResponse(ctx, c.ID, c.Price)).StatusCode(), nil
	case "rename_good":
		form := RenameGoodFormdataRequestBody{Name: c.Text}
		r := must(api.RenameGoodWithFormdataBodyWithResponse(ctx, c.ID, &RenameGoodParams{DryRun: &c.DryRun}, form))
		return r.StatusCode(), r.JSON200
	case "remove_good":
		return must(api.RemoveGoodWithResponse(ctx, c.ID)).StatusCode(), nil
	case "describe":
		r := must(api.DescribeWithTextBodyWithResponse(ctx, c.ID, c.Text))
		return r.StatusCode(), r.JSON200
	case "add_pictures":
		contentType, body := pictures(c)
		r := must(api.AddPicturesWithBodyWithResponse(ctx, c.ID, contentType, body))
		return r.StatusCode(), r.JSON200
	case "get_picture":
		r := must(api.GetPictureWithResponse(ctx, c.ID, c.Text))
		return r.StatusCode(), r.Body
	case "watch":
		r := must(api.WatchWithResponse(ctx, &WatchParams{Count: c.Count}))
		return r.StatusCode(), events(r.Body)
	case "post_payment":
		if object, err := c.Payment.AsPaymentObject(); err == nil {
			check(c.Payment.FromPaymentObject(object))
		}
		r := must(api.PostPaymentWithResponse(ctx, c.Payment))
		return r.StatusCode(), must(r.JSON200.ValueByDiscriminator())
	case "post_shapes":
		r := must(api.PostShapesWithResponse(ctx, c.Shapes))
		return r.StatusCode(), shapes(*r.JSON200)
	case "get_staff":
		r := must(api.GetStaffWithResponse(ctx, basic))
		return r.StatusCode(), r.JSON200
	case "get_me":
		r := must(api.GetMeWithResponse(ctx))
		return r.StatusCode(), r.JSON200
	case "old_goods":
		r := must(api.OldGoodsWithResponse(ctx))
		return r.StatusCode(), r.JSON200
	}
	panic("unknown operation " + c.Operation)
}

// pictures writes the multipart form, which oapi-codegen leaves to the caller.
func pictures(c call) (string, *bytes.Buffer) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	field := "cover"
	for _, file := range c.Files {
		disposition := multipart.FileContentDisposition(field, file.Name)
		header := textproto.MIMEHeader{"Content-Disposition": {disposition}, "Content-Type": {"image/png"}}
		must(must(form.CreatePart(header)).Write(file.Data))
		field = "more"
	}
	check(form.WriteField("caption", c.Text))
	check(form.WriteField("details", string(must(json.Marshal(c.Details)))))
	check(form.Close())
	return form.FormDataContentType(), &body
}

func events(stream []byte) (all []any) {
	for line := range bytes.Lines(stream) {
		if data, found := bytes.CutPrefix(line, []byte("data:")); found {
			var event ShopEvent
			check(json.Unmarshal(data, &event))
			all = append(all, must(event.ValueByDiscriminator()))
		}
	}
	return all
}

// shapes decodes each variant. A union alone would only keep the JSON.
func shapes(unions []Shape) (all []any) {
	for _, shape := range unions {
		object := must(shape.AsShapeObject())
		if name, err := shape.AsShape1(); err == nil {
			all = append(all, name)
		} else if circle := must(object.AsShapeCircle()); circle.Radius != 0 {
			all = append(all, circle)
		} else {
			all = append(all, must(object.AsShapeRectangle()))
		}
	}
	return all
}

func bearer(_ context.Context, request *http.Request) error {
	request.Header.Set("Authorization", "Bearer secret")
	return nil
}

func basic(_ context.Context, request *http.Request) error {
	request.SetBasicAuth("ada", "secret")
	return nil
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
