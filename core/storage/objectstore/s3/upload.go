package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/quorate/quorate/core/storage/objectstore"
)

const (
	// partBytes is the memory that an upload needs. S3 allows 10,000 parts, far more than the largest segment has.
	partBytes = objectstore.PartBytes
	// abortTimeout delays a broker that stops during an upload.
	abortTimeout = 2 * time.Second
	// SeaweedFS compresses a part that has no type, and then decompresses all of it for each ranged read.
	contentType = "application/x-quorate"
)

// The signature covers Content-MD5, so the body needs no second hash.
var putOptions = minio.PutObjectOptions{ContentType: contentType, DisableContentSha256: true}

// Put implements objectstore.Store. The service verifies the checksum of each part.
func (s *Store) Put(ctx context.Context, name string, body io.Reader) error {
	err := objectstore.CheckName(name)
	if err == nil {
		err = s.put(ctx, s.prefix+name, &parts{body: body})
	}
	return s.explain(writing, name, err)
}

func (s *Store) put(ctx context.Context, key string, p *parts) error {
	if err := p.next(); err != nil {
		return err
	}
	if p.ended {
		_, err := s.client.PutObject(ctx, s.bucket, key, bytes.NewReader(p.data), int64(len(p.data)), p.checksum(), "", putOptions)
		return err
	}
	id, err := s.client.NewMultipartUpload(ctx, s.bucket, key, putOptions)
	if err != nil {
		return err
	}
	if err = s.putParts(ctx, key, id, p); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = s.client.AbortMultipartUpload(ctx, s.bucket, key, id) // AbortUploads frees what this leaves
	}
	return err
}

func (s *Store) putParts(ctx context.Context, key, id string, p *parts) error {
	var done []minio.CompletePart
	for number := 1; len(p.data) > 0; number++ {
		opts := minio.PutObjectPartOptions{Md5Base64: p.checksum(), DisableContentSha256: true, CustomHeader: http.Header{"Content-Type": {contentType}}}
		part, err := s.client.PutObjectPart(ctx, s.bucket, key, id, number, bytes.NewReader(p.data), int64(len(p.data)), opts)
		if err != nil {
			return err
		}
		done = append(done, minio.CompletePart{PartNumber: number, ETag: part.ETag})
		if err := p.next(); err != nil {
			return err
		}
	}
	_, err := s.client.CompleteMultipartUpload(ctx, s.bucket, key, id, done, minio.PutObjectOptions{})
	return err
}

// parts cuts a body into parts of partBytes. Its buffer starts small, because most objects of quiet topics are.
type parts struct {
	body  io.Reader
	data  []byte
	ended bool
}

// next replaces data with the next part, which is empty after the last.
func (p *parts) next() error {
	for p.data = p.data[:0]; len(p.data) < partBytes && !p.ended; {
		if len(p.data) == cap(p.data) {
			p.data = append(make([]byte, 0, min(max(16<<10, 8*len(p.data)), partBytes)), p.data...)
		}
		n, err := p.body.Read(p.data[len(p.data):cap(p.data)])
		p.data = p.data[:len(p.data)+n]
		// An error that only wraps io.EOF is a failure, and must not complete the object.
		if p.ended = err == io.EOF; err != nil && !p.ended {
			return err
		}
	}
	return nil
}

func (p *parts) checksum() string {
	sum := md5.Sum(p.data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// AbortUploads implements objectstore.Store.
func (s *Store) AbortUploads(ctx context.Context, folder string, before time.Time) error {
	err := objectstore.CheckFolder(folder)
	if err == nil {
		err = s.abortUploads(ctx, s.prefix+folder, before)
	}
	return s.explain(aborting, folder, err)
}

func (s *Store) abortUploads(ctx context.Context, prefix string, before time.Time) error {
	for key, id := "", ""; ; {
		page, err := s.client.ListMultipartUploads(ctx, s.bucket, prefix, key, id, "", 1000)
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			if !strings.HasPrefix(u.Key, prefix) {
				continue
			}
			if err := s.abortIfOld(ctx, u, before); err != nil && codeOf(err) != "NoSuchUpload" {
				return err
			}
		}
		if !page.IsTruncated {
			return nil
		}
		if page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return errors.New("the service repeats a page of its list")
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

func (s *Store) abortIfOld(ctx context.Context, u minio.ObjectMultipartInfo, before time.Time) error {
	if u.Initiated.IsZero() { // SeaweedFS omits it
		list, err := s.client.ListObjectParts(ctx, s.bucket, u.Key, u.UploadID, 0, 1)
		if err != nil || len(list.ObjectParts) == 0 {
			return err
		}
		u.Initiated = list.ObjectParts[0].LastModified
	}
	if !u.Initiated.Before(before) {
		return nil
	}
	return s.client.AbortMultipartUpload(ctx, s.bucket, u.Key, u.UploadID)
}
