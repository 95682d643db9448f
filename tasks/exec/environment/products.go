package environment

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A task's inputs are written on top of the setup's files. Replacing a file that the setup created
// (a "product") is rarely intended: such an input usually comes from an old local build. So a build
// records its products, and each attempt warns if one of its inputs replaces one.

// maxProducts limits the length of an entry's product list, which is kept in memory. Replacing a
// product beyond the limit causes no warning.
const maxProducts = 10_000

// productKind is the first byte of a record in the product list. The file name and a NUL byte
// follow it.
type productKind byte

const (
	newFile     productKind = 'f'
	newDir      productKind = 'd' // stands for all files in it
	changedFile productKind = 'c'
)

// recordProducts calls setUp, which runs the setup in d, and writes the list of its products.
func (l layout) recordProducts(d *workdir.Dir, setUp func() error) error {
	root, err := os.OpenRoot(d.Path())
	if err != nil {
		return err
	}
	defer root.Close()

	before := changes.New(changes.TimesShowWrites(string(l)))
	recordErr := before.RecordAll(root)

	if err := setUp(); err != nil {
		return err
	}

	// If the directory can't be read, the list stays empty, but the setup still succeeds.
	var found []changes.Change
	if recordErr == nil {
		found, _ = before.Compare(root)
	}

	var records []string
	for _, change := range found {
		if len(records) == maxProducts {
			break
		}

		if kind, isProduct := kindOfProduct(d, root, before, change); isProduct {
			records = append(records, string(kind)+change.Name+"\x00")
		}
	}
	return os.WriteFile(l.productList(), []byte(strings.Join(records, "")), 0o600)
}

func kindOfProduct(d *workdir.Dir, root *os.Root, before *changes.Snapshot, change changes.Change) (_ productKind, isProduct bool) {
	info, err := root.Lstat(change.Name)
	switch {
	case err != nil || change.Kind == changes.Removed:
		return 0, false
	case info.IsDir():
		return newDir, !before.IsDir(change.Name)
	case change.Kind == changes.Created:
		return newFile, true
	case info.Mode() == before.Mode(change.Name) && !before.IsWritten(root, change.Name): // only metadata changed, as after chown -R or a new hard link
		return changedFile, d.HasOtherContents(change.Name)
	}

	// Package managers write their lock files again with the same content.
	return changedFile, !d.IsUnchangedInput(change.Name)
}

// readProducts returns the products of a ready entry, by name.
func (l layout) readProducts() map[string]productKind {
	list, _ := os.ReadFile(l.productList()) // fails if the entry had no setup

	products := map[string]productKind{}
	for record := range strings.SplitSeq(string(list), "\x00") {
		if record != "" {
			products[record[1:]] = productKind(record[0])
		}
	}
	return products
}

// productAt looks up name in products. If name itself isn't a product, it returns the nearest
// parent directory that is.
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
	if len(made) == 0 { // -exclude would hide these files from the setup too
		return describeReplaced(replaced, "changed", "of -in")
	}
	return describeReplaced(made, "created", "with -exclude")
}

func describeReplaced(names []string, verb, remedy string) string {
	return phrase.ReplacedText + listFiles(names) + ", which the setup " + verb + "; hint: leave " + phrase.Plural(len(names), "it", "them") + " out " + remedy
}
