package frame

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"time"
)

// assets are the static files of the frame and the sections. They are the same on every node, so they need no login.
type assets struct{ bySection map[string]fs.FS }

func newAssets(sections []Section) *assets {
	a := &assets{bySection: map[string]fs.FS{"frame": files}}
	for _, s := range sections {
		a.bySection[s.Name] = s.Files
	}
	return a
}

// assetType replaces package mime, whose answers depend on the machine.
func assetType(name string) string {
	return map[string]string{".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", "": "text/plain"}[path.Ext(name)]
}

func (a *assets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.serve(w, r, r.PathValue("section"), r.PathValue("file"))
}

func (a *assets) serve(w http.ResponseWriter, r *http.Request, section, name string) {
	kind, from := assetType(name), a.bySection[section]
	if kind == "" || from == nil {
		http.NotFound(w, r)
		return
	}
	content, err := fs.ReadFile(from, "static/"+name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	sum := sha256.Sum256(content)
	w.Header().Set("Content-Type", kind+"; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache") // revalidated on every use, so that an upgrade takes effect at once
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum[:8]))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
