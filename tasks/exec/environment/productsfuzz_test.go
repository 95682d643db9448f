package environment

import (
	"os"
	"testing"
)

// FuzzProducts checks that damaged records do not hide a later one.
func FuzzProducts(f *testing.F) {
	f.Add("fa.out\x00\x00c\x00dlib")
	l := layout(f.TempDir())
	if err := os.MkdirAll(l.kept(), 0o700); err != nil {
		f.Fatal(err)
	}

	f.Fuzz(func(t *testing.T, records string) {
		if err := os.WriteFile(l.productList(), []byte(records+"\x00dout\x00"), 0o600); err != nil {
			t.Fatal(err)
		}

		products := l.readProducts()
		if _, found := productAt(products, "out/"+records); !found || products["out"] != newDir {
			t.Errorf("the products %q lack the directory out", products)
		}
	})
}
