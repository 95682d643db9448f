//go:build integration

package openapi

import (
	"encoding"
	"encoding/json"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/stream"
)

// bodies has a value of the Go type of each body, by the name of its schema. The types of their fields follow from these.
var bodies = map[string]any{
	"Availability":      api.Availability{},
	"AvailableRequest":  api.AvailableRequest{},
	"BatchRequest":      api.BatchRequest{},
	"BenchLine":         api.BenchLine{},
	"BenchRequest":      api.BenchRequest{},
	"Blob":              api.Blob{},
	"CancelRequest":     api.CancelRequest{},
	"Change":            tasks.Change{},
	"ChangedJobs":       api.ChangedJobs{},
	"LimitChange":       api.LimitChange{},
	"Code":              api.Code{},
	"StreamProgress":    stream.Progress{},
	"CodeRequest":       api.CodeRequest{},
	"DataChange":        api.DataChange{},
	"HostOutcome":       api.HostOutcome{},
	"HostsRequest":      api.HostsRequest{},
	"Diagnosis":         api.Diagnosis{},
	"DryRun":            api.DryRun{},
	"ErrorBody":         api.ErrorBody{},
	"Event":             api.Event{},
	"ExecRequest":       api.ExecRequest{},
	"ForwardRequest":    api.ForwardRequest{},
	"ForceLeaveRequest": api.ForceLeaveRequest{},
	"ForgetRequest":     api.ForgetRequest{},
	"Forgotten":         api.Forgotten{},
	"NamedJob":          api.NamedJob{},
	"Storage":           api.Storage{},
	"UnfetchedJob":      api.UnfetchedJob{},
	"JobRemoval":        tasks.Removal{},
	"FoundID":           api.FoundID{},
	"HostCache":         api.HostCache{},
	"KeptFiles":         api.KeptFiles{},
	"HostTask":          api.HostTask{},
	"TaskUsage":         api.TaskUsage{},
	"Info":              api.Info{},
	"Invitation":        api.Invitation{},
	"InviteRequest":     api.InviteRequest{},
	"Joined":            api.Joined{},
	"JoinRequest":       api.JoinRequest{},
	"Keepers":           api.Keepers{},
	"KeepRequest":       api.KeepRequest{},
	"OpenInvitation":    api.OpenInvitation{},
	"Platforms":         api.Platforms{},
	"PlatformsRequest":  api.PlatformsRequest{},
	"Receipt":           api.Receipt{},
	"RemakeRequest":     api.RemakeRequest{},
	"Report":            api.Report{},
	"TimeSpent":         api.TimeSpent{},
	"HostReport":        api.HostReport{},
	"TaskReport":        api.TaskReport{},
	"PoolJobs":          api.PoolJobs{},
	"PoolJob":           api.PoolJob{},
	"FailedRun":         tasks.FailedRun{},
	"SelectionRequest":  api.SelectionRequest{},
	"TempTreeRequest":   api.TempTreeRequest{},

	"ReusableRequest": api.ReusableRequest{},
	"ReuseMiss":       api.ReuseMiss{},
	"Reusable":        api.Reusable{},
	"Remaking":        api.Remaking{},
	"Removal":         api.Removal{},
	"RemoveRequest":   api.RemoveRequest{},
	"RetryPreview":    api.RetryPreview{},
	"ListRequest":     api.ListRequest{},
	"RetryRequest":    api.RetryRequest{},
	"RunOverview":     api.RunOverview{},
	"RunStatus":       api.RunStatus{},
	"RunSummary":      api.RunSummary{},
	"SendRequest":     api.SendRequest{},
	"Sent":            api.Sent{},
	"Stopped":         api.Stopped{},
	"SetupLog":        tasks.SetupLog{},
	"StreamEvent":     api.StreamEvent{},
	"SubmitRequest":   api.SubmitBody(&tasks.Submission{}, api.OptionsSpec{}),
	"Token":           api.Token{},
}

// field is a field of a struct in JSON.
type field struct {
	typ      reflect.Type
	optional bool // it may be absent
}

// fieldsOf returns the fields of a struct by their names in JSON, with those of embedded structs.
func fieldsOf(typ reflect.Type) map[string]field {
	fields := map[string]field{}
	for _, f := range reflect.VisibleFields(typ) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous || !f.IsExported() || name == "-" {
			continue
		}

		outermost := typ.Field(f.Index[0])
		inEmbeddedPointer := outermost.Anonymous && outermost.Type.Kind() == reflect.Pointer
		fields[name] = field{typ: f.Type, optional: strings.Contains(options, "omit") || inEmbeddedPointer}
	}
	return fields
}

// jsonType returns the name of the type of a Go type's JSON, or "" if that may be any value.
func jsonType(typ reflect.Type) string {
	isBytes := typ.Kind() == reflect.Slice && typ.Elem().Kind() == reflect.Uint8
	switch {
	case typ == reflect.TypeFor[json.RawMessage](), typ == reflect.TypeFor[message.Data]():
		return ""
	case isBytes, typ.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return "string"
	}

	switch typ.Kind() {
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Float32, reflect.Float64:
		return "number"
	case reflect.Slice, reflect.Array:
		return "array"
	case reflect.Map, reflect.Struct:
		return "object"
	}
	return "integer"
}

// comparison compares schemas with Go types.
type comparison struct {
	t    *testing.T
	seen map[string]bool // the names of the schemas that were compared
}

// value compares the schema at a place with a type.
func (c comparison) value(place string, ref *openapi3.SchemaRef, typ reflect.Type) {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if ref.Ref != "" {
		place = path.Base(ref.Ref)
		c.seen[place] = true
	}

	// The first alternative is that of the Go type. The type parses the others by a method.
	s := ref.Value
	if s.Type == nil && len(s.OneOf) > 0 {
		c.value(place, s.OneOf[0], typ)
		return
	}

	got := ""
	if s.Type != nil {
		got = s.Type.Slice()[0]
	}
	if want := jsonType(typ); got != want {
		c.t.Errorf("%s has the type %q in %s; want %q for %v", place, got, file, want, typ)
		return
	}

	switch {
	case got == "array":
		c.value(place+"[]", s.Items, typ.Elem())
	case typ.Kind() == reflect.Map:
		c.value(place+"{}", s.AdditionalProperties.Schema, typ.Elem())
	case got == "object":
		c.object(place, s, typ)
	}
}

// object compares the schema at a place with a struct.
func (c comparison) object(place string, s *openapi3.Schema, typ reflect.Type) {
	properties := maps.Clone(s.Properties)
	required := slices.Clone(s.Required)
	for _, base := range s.AllOf {
		maps.Copy(properties, base.Value.Properties)
		required = append(required, base.Value.Required...)
	}

	fields := fieldsOf(typ)
	if place == "Task" { // it is also the line of a batch
		fields["index"] = fieldsOf(reflect.TypeFor[api.BatchTask]())["index"]
		fields["unsent"] = fieldsOf(reflect.TypeFor[api.BatchTask]())["unsent"]
	}
	if place == "BatchRequest" { // the handler passes its tasks on as lines
		task := fieldsOf(reflect.TypeOf(bodies["SubmitRequest"]))["task"]
		fields["tasks"] = field{typ: reflect.SliceOf(task.typ)}
	}

	// Requests allow no further fields, and the tags do not say which fields they need.
	isAnswer := s.AdditionalProperties.Has == nil

	for name, f := range fields {
		property := properties[name]
		if property == nil {
			c.t.Errorf("%s does not describe the field %q of %v; add it to the schema %s", file, name, typ, place)
			continue
		}
		delete(properties, name)

		if isAnswer && slices.Contains(required, name) == f.optional {
			c.t.Errorf("%s.%s is required in %s: %t; want %t", place, name, file, f.optional, !f.optional)
		}
		c.value(place+"."+name, property, f.typ)
	}

	for name := range properties {
		c.t.Errorf("%s has the field %s.%s, which %v does not have", file, place, name, typ)
	}
}

func TestSchemasMatchGoTypes(t *testing.T) {
	schemas := document(t).Components.Schemas
	c := comparison{t: t, seen: map[string]bool{}}
	for name, body := range bodies {
		if schemas[name] == nil {
			t.Fatalf("%s has no schema %s", file, name)
		}

		c.seen[name] = true
		c.value(name, schemas[name], reflect.TypeOf(body))
	}

	for name, s := range schemas {
		isOriginal := strings.HasPrefix(name, "Original") // package original does not export its types
		if len(s.Value.Properties) > 0 && !c.seen[name] && !isOriginal {
			t.Errorf("the schema %s was not compared with a Go type; add it to bodies", name)
		}
	}
}
