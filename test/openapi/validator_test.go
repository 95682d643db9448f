//go:build integration

package openapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"

	"github.com/scagent/scagent/agent/api"
)

// base is the default server of the document.
const base = "http://127.0.0.1:8080"

// validator validates requests and answers against the document.
type validator struct {
	doc    *openapi3.T
	router routers.Router
}

func newValidator(t *testing.T) validator {
	t.Helper()

	doc := document(t)
	router, err := gorillamux.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	return validator{doc: doc, router: router}
}

// The library reads no streams, so validateBody passes it each value of a body.
var withoutBodies = &openapi3filter.Options{
	ExcludeRequestBody:    true,
	ExcludeResponseBody:   true,
	IncludeResponseStatus: true,
	SkipSettingDefaults:   true,
	AuthenticationFunc:    openapi3filter.NoopAuthenticationFunc,
}

// input returns a request with its route.
func (v validator) input(r *http.Request) (*openapi3filter.RequestValidationInput, error) {
	route, values, err := v.router.FindRoute(r)
	return &openapi3filter.RequestValidationInput{Request: r, Route: route, PathParams: values, Options: withoutBodies}, err
}

// validateRequest returns an error if the document does not allow a request with its body.
func validateRequest(in *openapi3filter.RequestValidationInput, body string) error {
	if err := openapi3filter.ValidateRequest(in.Request.Context(), in); err != nil {
		return err
	}

	described := in.Route.Operation.RequestBody
	switch {
	case body == "" && described != nil && described.Value.Required:
		return errors.New("the body is missing")
	case body == "":
		return nil
	case described == nil:
		return errors.New("the route has no body")
	}
	return validateBody(described.Value.Content, in.Request.Header, []byte(body))
}

// validateAnswer returns an error if the document does not allow an answer to a request.
func (v validator) validateAnswer(in *openapi3filter.RequestValidationInput, answer *httptest.ResponseRecorder) error {
	out := &openapi3filter.ResponseValidationInput{RequestValidationInput: in, Status: answer.Code, Header: answer.Header(), Options: withoutBodies}
	if err := openapi3filter.ValidateResponse(in.Request.Context(), out); err != nil {
		return err
	}
	if in.Request.Method == http.MethodHead {
		return nil
	}

	responses := in.Route.Operation.Responses
	if described := responses.Status(answer.Code); described != nil {
		return validateBody(described.Value.Content, answer.Header(), answer.Body.Bytes())
	}

	if err := validateBody(responses.Default().Value.Content, answer.Header(), answer.Body.Bytes()); err != nil {
		return err
	}
	return v.validateStatus(answer)
}

// validateStatus returns an error if the description of the code of an error does not begin with its status.
func (v validator) validateStatus(answer *httptest.ResponseRecorder) error {
	var body api.ErrorBody
	if err := json.Unmarshal(answer.Body.Bytes(), &body); err != nil {
		return err
	}

	statuses, _, _ := strings.Cut(words(v.doc, "ErrorCode")[body.Error.Code], ":")
	if !strings.Contains(statuses, strconv.Itoa(answer.Code)) {
		return fmt.Errorf("the code %s has the status %d; want %s", body.Error.Code, answer.Code, statuses)
	}
	return nil
}

// validateBody returns an error if the type of a body is not described, or if one of its values does not match.
func validateBody(described openapi3.Content, header http.Header, body []byte) error {
	mediaType, _, _ := mime.ParseMediaType(header.Get("Content-Type")) // an invalid type is not described
	media := described[mediaType]
	if media == nil {
		return fmt.Errorf("the type %q is not described", header.Get("Content-Type"))
	}
	if media.Schema == nil {
		return nil
	}

	values := valuesOf(mediaType, body)
	if len(values) == 0 {
		return errors.New("the stream has no value")
	}

	for _, text := range values {
		var value any
		if err := json.Unmarshal(text, &value); err != nil {
			return err
		}
		if err := media.Schema.Value.VisitJSON(value, openapi3.EnableJSONSchema2020()); err != nil {
			return fmt.Errorf("%.2000s: %w", text, err)
		}
	}
	return nil
}

// valuesOf returns the JSON values of a body.
func valuesOf(mediaType string, body []byte) [][]byte {
	if mediaType == "application/json" {
		return [][]byte{body}
	}

	var values [][]byte
	for line := range bytes.Lines(body) {
		value, isData := bytes.CutPrefix(bytes.TrimSpace(line), []byte("data: "))
		if isData || mediaType == api.NDJSON && len(value) > 0 {
			values = append(values, value)
		}
	}
	return values
}

func TestDocumentRejectsWrongAnswers(t *testing.T) {
	v := newValidator(t)
	for _, c := range []struct {
		name, path string
		status     int
		mediaType  string
		body       string
	}{
		{"missing field", "/v1/ids/abcd", 200, "application/json", `{}`},
		{"malformed id", "/v1/ids/abcd", 200, "application/json", `{"id":"abcd"}`},
		{"null for a list", "/v1/members", 200, "application/json", `null`},
		{"other media type", "/v1/members", 200, "text/plain", `[]`},
		{"unknown code", "/v1/info", 400, "application/json", `{"error":{"code":"oops","message":""}}`},
		{"other status", "/v1/info", 409, "application/json", `{"error":{"code":"bad_id","message":""}}`},
		{"later line", "/v1/runs/abcd/events", 200, api.NDJSON, `{"type":"notice","index":0}` + "\n" + `{"type":"oops","index":0}`},
		{"data of an event", "/v1/events", 200, "text/event-stream", "id: 1\ndata: {}\n\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			in, err := v.input(httptest.NewRequest("GET", base+c.path, nil))
			if err != nil {
				t.Fatal(err)
			}

			answer := httptest.NewRecorder()
			answer.Header().Set("Content-Type", c.mediaType)
			answer.WriteHeader(c.status)
			answer.WriteString(c.body)
			if err := v.validateAnswer(in, answer); err == nil {
				t.Errorf("GET %s may answer %d %s; want an error", c.path, c.status, c.body)
			}
		})
	}
}
