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

const (
	// maxProducts bounds the list of an entry, which stays in memory. Further products cause no warning.
	maxProducts = 10_000
	// maxNamedProducts is how many products a warning names.
	maxNamedProducts = 3
	// maxProductChars bounds each of these names, so that the warning fits into tasks.MaxLineBytes.
	maxProductChars = 30
)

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
func (e *entry) readProducts() map[string]productKind {
	products := e.hold.Memo(func() any {
		list, _ := os.ReadFile(e.productList()) // an error: the entry had no setup

		products := map[string]productKind{}
		for record := range strings.SplitSeq(string(list), "\x00") {
			if record != "" {
				products[record[1:]] = productKind(record[0])
			}
		}
		return products
	})
	return products.(map[string]productKind)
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

	products := e.readProducts()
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

// warnOfReplaced adds a warning to the outcome of a program that has run in d, if its inputs have replaced products.
func (e *entry) warnOfReplaced(sub string, d *workdir.Dir, out tasks.Outcome) tasks.Outcome {
	hasEndedItself := out.Code == tasks.OK || out.Code == tasks.Exit || out.Code == tasks.Signalled
	if !hasEndedItself || out.Cause.Is(tasks.CauseOutOfMemory) {
		return out
	}

	replaced := e.replacedProducts(sub, d.InputNames())
	if len(replaced) == 0 {
		return out
	}

	made := slices.DeleteFunc(slices.Clone(replaced), func(name string) bool { return e.readProducts()[name] == changedFile })
	warning := describeReplaced(made, "made", "with -exclude")
	if len(made) == 0 { // -exclude would take these files from the setup too
		warning = describeReplaced(replaced, "changed", "of -in")
	}

	cause := out.Cause.OrZero()
	cause.SetupWarning = warning
	out.Cause = &cause
	out.Text = strings.TrimPrefix(out.Text+"; "+warning, "; ")
	return out
}

func describeReplaced(names []string, verb, remedy string) string {
	var shown []string
	for _, name := range names[:min(len(names), maxNamedProducts)] {
		shown = append(shown, tasks.Shorten(tasks.Line(name), maxProductChars))
	}

	list := strings.Join(shown, ", ")
	if len(shown) < len(names) {
		list += " and others"
	}
	return tasks.ReplacedText + list + ", which the setup " + verb + "; leave " + tasks.Plural(len(names), "it", "them") + " out " + remedy
}
