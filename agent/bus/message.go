package bus

import "github.com/scagent/scagent/agent/bus/message"

// Types of package message, which documents them.
type (
	Data     = message.Data
	Encoding = message.Encoding
	Pattern  = message.Pattern
)

// The encodings of Data.
const (
	None    = message.None
	JSON    = message.JSON
	Msgpack = message.Msgpack
)

// MaxNameBytes is the maximum length of an event's name.
const MaxNameBytes = message.MaxNameBytes

// ErrBadName is returned for an invalid name of an event, or an invalid pattern.
var ErrBadName = message.ErrBadName

// ErrNoData is returned when the zero Data is decoded.
var ErrNoData = message.ErrNoData

// CheckName calls [message.CheckName].
func CheckName(s string) error { return message.CheckName(s) }

// ParsePattern calls [message.ParsePattern].
func ParsePattern(s string) (Pattern, error) { return message.ParsePattern(s) }

// Pack calls [message.Pack].
func Pack(v any) (Data, error) { return message.Pack(v) }

// FromJSON calls [message.FromJSON].
func FromJSON(b []byte) (Data, error) { return message.FromJSON(b) }
