package blob

import "github.com/scagent/scagent/tasks/store/fulldisk"

// writeOnce appends b to the file, unless a test is simulating a full disk.
func (in *inbound) writeOnce(b []byte) (int, error) {
	if err := fulldisk.Check(in.path); err != nil {
		return 0, err
	}
	return in.f.Write(b)
}
