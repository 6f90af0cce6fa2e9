package frame

import (
	"errors"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/quorate/quorate/core/ops/httpserver"
)

// loginTemplate has the only posted forms that belong to no Change.
const loginTemplate = "login"

// loginForm is the data of the login page.
type loginForm struct {
	httpserver.Ways
	User string
	Next string // the page to show afterwards
}

// admit sets the request's person: from its session, or else from the request itself.
func (c *Console) admit(r *Request) error {
	if login, ok := c.sessions.find(r.HTTP); ok {
		if person, err := c.cfg.Gate.Admit(r.HTTP, login); err == nil {
			r.setPerson(person, true)
			return nil
		}
		c.sessions.end(r.HTTP)
	}
	login, err := c.cfg.Gate.Identify(r.w, r.HTTP)
	if err != nil {
		return err
	}
	person, err := c.cfg.Gate.Admit(r.HTTP, login)
	if err == nil {
		r.setPerson(person, false)
	}
	return err
}

// stillAdmitted reports whether the login of a request in progress is still valid.
func (c *Console) stillAdmitted(r *Request) bool {
	if r.inSession {
		if _, ok := c.sessions.find(r.HTTP); !ok {
			return false
		}
	}
	person, err := c.cfg.Gate.Admit(r.HTTP, r.person.Login)
	return err == nil && person.Principal == r.Principal
}

// askForLogin answers a request that the gate has refused. The form appears at the address that was asked for.
func (c *Console) askForLogin(r *Request, form loginForm, cause error) {
	status := http.StatusUnauthorized
	switch {
	case errors.Is(cause, httpserver.ErrStarting):
		r.fail(Errorf(http.StatusServiceUnavailable, "%w; it is starting, or waiting for a majority of the cluster", cause))
		return
	case errors.Is(cause, httpserver.ErrTooManyLogins):
		status = http.StatusTooManyRequests
	case cause == nil:
		status = http.StatusOK
	}
	if cause != nil && !httpserver.PrefersHTML(r.HTTP) {
		http.Error(r.w, Sentence(cause), status)
		return
	}
	form.Ways = c.cfg.Gate.Ways(r.HTTP)
	page := Page{Template: loginTemplate, Title: "Log in", Data: form}
	if !errors.Is(cause, httpserver.ErrNoLogin) {
		page.Problem = cause
	}
	r.renderOwn(status, page)
}

func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) {
	c.askForLogin(c.request(w, r, c.own), loginForm{Next: r.URL.Query().Get("next")}, nil)
}

func (c *Console) logIn(w http.ResponseWriter, hr *http.Request) {
	r := c.request(w, hr, c.own)
	if err := r.parseForm(maxLoginBytes); err != nil {
		r.fail(err)
		return
	}
	form := loginForm{User: strings.TrimSpace(hr.PostForm.Get("user")), Next: hr.PostForm.Get("next")}
	secret := hr.PostForm.Get("password")
	if form.User == "" {
		secret = strings.TrimSpace(hr.PostForm.Get("token"))
	}
	login, err := c.cfg.Gate.LogIn(w, hr, form.User, secret)
	if err != nil {
		c.askForLogin(r, form, err)
		return
	}
	c.sessions.end(hr)
	c.sessions.begin(w, hr, login)
	c.log.Info("logged in to the console", "user", login.User, "remote", hr.RemoteAddr)
	r.redirect(localPage(form.Next))
}

func (c *Console) logOut(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(r)
	c.sessions.setCookie(w, r, "", -1)
	c.request(w, r, c.own).redirect("./")
}

// localPage returns address if it is a page below the console's root, and otherwise the root.
func localPage(address string) string {
	u, err := url.Parse(strings.TrimPrefix(address, "./"))
	if err != nil || u.Scheme != "" || u.Host != "" || strings.Contains(u.Path, `\`) || path.Clean("/"+u.Path) != "/"+u.Path {
		return "./"
	}
	return u.String()
}
