package log

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/storage/log/inspect"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// chunkFile returns the dump of an object that is a local file.
func chunkFile(name string) dump {
	return dump{name, func(w io.Writer, opts inspect.Options) error {
		f, err := os.Open(name)
		if errors.Is(err, os.ErrNotExist) {
			return errors.New("no such file; to read from the object store, name a node's config file with --config")
		}
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		return inspect.Chunk(w, name, f, info.Size(), opts)
	}}
}

// storedChunks returns the dumps of objects in a node's store. A name may begin with the store's URL.
func storedChunks(cmd *cobra.Command, config string, names []string) (dumps []dump, _ error) {
	cfg, err := server.LoadConfig(configs.Source{Path: config, Env: cli.SettingsEnvironment()}, cmd.ErrOrStderr())
	if err != nil {
		return nil, err
	}
	store, err := node.OpenStore(cfg.Tiering)
	if err != nil {
		return nil, err
	}
	if store == nil {
		return nil, fmt.Errorf("%s has no tiering/url; to dump local files, leave out --config", config)
	}
	for _, name := range names {
		name = strings.TrimPrefix(name, strings.TrimSuffix(cfg.Tiering.URL, "/")+"/")
		dumps = append(dumps, dump{name, func(w io.Writer, opts inspect.Options) error { return printStored(cmd.Context(), w, store, name, opts) }})
	}
	return dumps, nil
}

type readerAt func(p []byte, offset int64) (int, error)

func (f readerAt) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func printStored(ctx context.Context, w io.Writer, store objectstore.Store, name string, opts inspect.Options) error {
	read := func(p []byte, offset int64) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(int64(len(p))))
		defer cancel()
		if err := store.ReadAt(ctx, name, p, offset); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	folder, _ := path.Split(name)
	for o, err := range store.List(ctx, folder) {
		if err != nil {
			return err
		}
		if o.Name == name {
			return inspect.Chunk(w, name, readerAt(read), o.Size, opts)
		}
	}
	return fmt.Errorf("%w; a name has the form TOPIC-ID/PARTITION/NAME.chunk", objectstore.ErrNotFound)
}
