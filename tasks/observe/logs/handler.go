package logs

import (
	"context"
	"log"
	"log/slog"
	"slices"
)

// From returns a slog.Logger that writes to l or, if l was created by New, to its sink. If l is
// nil, the logger discards everything.
func From(l *log.Logger) *slog.Logger {
	return slog.New(&handler{sink: sinkOf(l), message: agentMessage, field: agentField})
}

func agentMessage(text string) string { return text }

// handler turns records into entries. Its fields are constant.
type handler struct {
	sink    Sink
	message func(text string) string
	field   func(key string, v slog.Value) Field

	fields []Field // from WithAttrs
	group  string  // from WithGroup: the prefix of keys, such as "request."
}

func (h *handler) Enabled(_ context.Context, l slog.Level) bool { return h.sink.Enabled(levelOf(l)) }

func (h *handler) Handle(_ context.Context, r slog.Record) error {
	fields := slices.Grow(slices.Clone(h.fields), r.NumAttrs())
	for a := range r.Attrs {
		fields = h.appendAttr(fields, h.group, a)
	}
	return h.sink.Write(Entry{Level: levelOf(r.Level), Message: h.message(r.Message), Fields: fields})
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *h
	with.fields = slices.Clone(h.fields)
	for _, a := range attrs {
		with.fields = h.appendAttr(with.fields, h.group, a)
	}
	return &with
}

func (h *handler) WithGroup(name string) slog.Handler {
	with := *h
	with.group = subgroup(h.group, name)
	return &with
}

// appendAttr appends the field for an attribute, or one field for each member of a group.
func (h *handler) appendAttr(fields []Field, group string, a slog.Attr) []Field {
	value := a.Value.Resolve()

	if value.Kind() == slog.KindGroup {
		for _, member := range value.Group() {
			fields = h.appendAttr(fields, subgroup(group, a.Key), member)
		}
		return fields
	}

	if isZero := a.Key == "" && value.Any() == nil; isZero {
		return fields
	}
	return append(fields, h.field(group+a.Key, value))
}

func subgroup(group, name string) string {
	if name == "" {
		return group
	}
	return group + name + "."
}
