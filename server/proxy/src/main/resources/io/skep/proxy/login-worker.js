// Replaces an app's service worker while its user is not logged in. It handles no request, so pages reach the proxy's login.
// The registration, its push subscription and the caches stay, and the first update after the login restores the app's worker.
self.addEventListener('install', () => self.skipWaiting());
self.addEventListener('activate', async () => {
  for (const page of await self.clients.matchAll()) {
    // A hidden page may have unsaved input.
    if (page.visibilityState === 'visible') {
      // The page's own URL could come from the HTTP cache, or only scroll to its fragment.
      const { pathname, search, searchParams, hash } = new URL(page.url);
      const target = pathname.endsWith('/.skep-login') ? searchParams.get('to') ?? '/' : pathname + search;
      page.navigate(`${location.origin}${location.pathname}/.skep-login?to=${encodeURIComponent(target)}${hash}`);
    }
  }
});
