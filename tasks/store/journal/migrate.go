package journal

import (
	"cmp"
	"fmt"
	"os"
)

// migrate converts a log of format 1 to a database. It keeps the log, which Open removes once the
// database is complete.
func migrate(cfg *Config) error {
	l, err := openLog1(cfg.Dir)
	if err != nil {
		return err
	}
	if l.node != cfg.Node {
		return cmp.Or(l.err(), otherNode(cfg, l.node))
	}

	cfg.log().Info(fmt.Sprintf("journal: converting to format %d", version), "dir", cfg.Dir, "bytes", l.bytes)
	_, err = build(cfg.Dir, l.node, func(b *builder) error {
		if err := l.salvage(b); err != nil {
			return err
		}
		return l.err()
	})
	if err == nil && l.torn > 0 {
		cfg.log().Warn("journal: skipped an incomplete write", "dir", cfg.Dir, "bytes", l.torn)
	}
	return err
}

// salvage writes the intact records of a log of format 1 to a database.
func (l *log1) salvage(b *builder) error {
	missing := make(map[key]string) // paths of value files
	err := l.replay(func(e *entry1) error {
		if e.op != opPut1 && e.op != opDelete1 && e.op != opFile1 {
			return nil
		}

		delete(missing, e.key)
		var record []byte // nil deletes the record
		switch e.op {
		case opPut1:
			record = newRecord(e.key, formValue, e.value)
		case opFile1:
			path := valuePath(l.dir, sum(e.value))
			if st, err := os.Stat(path); err == nil {
				record = newRecord(e.key, formFile, fileOf(sum(e.value), int(st.Size())))
			} else { // a later record replaces this one, or the file is lost
				missing[e.key] = path
			}
		}
		return b.put(e.key, record)
	})

	for _, path := range missing {
		l.note("%s: the file is missing", path)
	}
	return err
}
