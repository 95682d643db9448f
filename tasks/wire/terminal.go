package wire

import (
	"encoding/binary"

	"github.com/scagent/scagent/tasks"
)

func terminalField(b []byte, t *tasks.Terminal) []byte {
	if t == nil {
		return b
	}

	value := binary.BigEndian.AppendUint16(nil, t.Rows)
	value = binary.BigEndian.AppendUint16(value, t.Columns)
	value = appendBytes(value, t.Type)
	return appendBytes(append(b, fieldTerminal), value)
}

func (d *decoder) terminal() *tasks.Terminal {
	return &tasks.Terminal{Rows: d.u16(), Columns: d.u16(), Type: d.text()}
}
