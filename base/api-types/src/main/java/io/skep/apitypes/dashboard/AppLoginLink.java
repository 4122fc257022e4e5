package io.skep.apitypes.dashboard;

/**
 * The way back to an app that requires a login.
 *
 * @param url logs the browser in to the app
 */
public record AppLoginLink(String url) {
    /**
     * The app that sent a browser to the login.
     *
     * @param session the token from the browser's cookie
     * @param host the app's name
     * @param state binds the link to the browser
     * @param path the page to return to
     */
    public record Request(String session, String host, String state, String path) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "Request";
        }

        public Request withSession(String token) {
            return new Request(token, host, state, path);
        }
    }
}
