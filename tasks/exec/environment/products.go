package environment

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// An input on top replaces a file of the setup. That is rarely meant if the setup has made the file: the input
// is then usually the product of an old local build. So a build lists its products, and each attempt compares the
// names of its inputs with the list.

// maxProducts bounds the list of an entry, which stays in memory. Further products cause no warning.
const maxProducts = 10_000

// productKind is the first byte of a record in the list. The name and a NUL follow.
type productKind byte

const (
	newFile     productKind = 'f'
	newDir      productKind = 'd' // stands for all files in it
	changedFile productKind = 'c'
)

// stamp is the state of a file as far as it is known without reading the file.
type stamp struct {
	mode     fs.FileMode
	size     int64
	modified int64 // Unix nanoseconds
}

// walkStamps calls visit for the files below root, and enters the directories for which it returns true.
// It leaves out what it cannot read.
func walkStamps(root *os.Root, visit func(name string, s stamp) (enter bool)) {
	fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return nil
		}

		st, err := d.Info()
		if err != nil {
			return nil
		}

		enter := visit(name, stamp{mode: st.Mode(), size: st.Size(), modified: st.ModTime().UnixNano()})
		if d.IsDir() && !enter {
			return fs.SkipDir
		}
		return nil
	})
}

// recordProducts calls setUp, which runs the setup in d, and writes the list of its products.
func (l layout) recordProducts(d *workdir.Dir, setUp func() error) error {
	root, err := os.OpenRoot(d.Path())
	if err != nil {
		return err
	}
	defer root.Close()

	before := map[string]stamp{}
	walkStamps(root, func(name string, s stamp) bool {
		before[name] = s
		return true
	})

	if err := setUp(); err != nil {
		return err
	}

	var records []string
	walkStamps(root, func(name string, now stamp) bool {
		old, existed := before[name]
		kind := changedFile
		switch {
		case old.mode.IsDir() && now.mode.IsDir():
			return true
		case now == old || len(records) == maxProducts:
			return false
		case now.mode.IsDir():
			kind = newDir
		case !existed:
			kind = newFile
		}

		// Package managers write their lock files again with the same content.
		isRewritten := kind == changedFile && d.IsUnchangedInput(name)
		if !isRewritten {
			records = append(records, string(kind)+name+"\x00")
		}
		return false
	})
	return os.WriteFile(l.productList(), []byte(strings.Join(records, "")), 0o600)
}

// readProducts returns the products of a ready entry, by name.
func (l layout) readProducts() map[string]productKind {
	list, _ := os.ReadFile(l.productList()) // an error: the entry had no setup

	products := map[string]productKind{}
	for record := range strings.SplitSeq(string(list), "\x00") {
		if record != "" {
			products[record[1:]] = productKind(record[0])
		}
	}
	return products
}

// productAt returns the product that is the file called name, or a directory above it.
func productAt(products map[string]productKind, name string) (product string, found bool) {
	for products[name] == 0 {
		slash := strings.LastIndexByte(name, '/')
		if slash < 0 {
			return "", false
		}
		name = name[:slash]
	}
	return name, true
}

// replacedProducts returns the products that inputs replace wholly or in part. sub is Source.Sub.
func (e *entry) replacedProducts(sub string, inputs []string) (replaced []string) {
	if len(inputs) == 0 {
		return nil
	}

	products := e.facts().products()
	seen := map[string]bool{}
	for _, name := range inputs {
		product, found := productAt(products, name)
		if !found || seen[product] {
			continue
		}

		// An input that only adds a file to a directory replaces nothing.
		if products[product] == newDir {
			if _, err := os.Lstat(filepath.Join(e.files(), sub, filepath.FromSlash(name))); err != nil {
				continue
			}
		}

		seen[product] = true
		replaced = append(replaced, product)
	}

	slices.Sort(replaced)
	return replaced
}

// replacedWarning returns a warning if inputs replace products, or else "".
func (e *entry) replacedWarning(sub string, inputs []string) string {
	replaced := e.replacedProducts(sub, inputs)
	if len(replaced) == 0 {
		return ""
	}

	made := slices.DeleteFunc(slices.Clone(replaced), func(name string) bool { return e.facts().products()[name] == changedFile })
	if len(made) == 0 { // -exclude would take these files from the setup too
		return describeReplaced(replaced, "changed", "of -in")
	}
	return describeReplaced(made, "made", "with -exclude")
}

func describeReplaced(names []string, verb, remedy string) string {
	return tasks.ReplacedText + listFiles(names) + ", which the setup " + verb + "; leave " + tasks.Plural(len(names), "it", "them") + " out " + remedy
}
