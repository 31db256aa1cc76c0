// Runs in the window that the provider redirects to, and passes its answer to the documentation page.
// That page is isolated from the windows that it opens, so `window.opener` is null here.
new BroadcastChannel("doudou-sign-in").postMessage(location.search);
history.replaceState(null, "", location.pathname);
window.close();
