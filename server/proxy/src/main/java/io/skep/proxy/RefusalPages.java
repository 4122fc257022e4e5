package io.skep.proxy;

import java.util.Map;

/**
 * The pages that tell a browser's user why the proxy refused a request. HAProxy fills in the variables without escaping
 * them, so a page may use only validated ones: the host name, the user's name and the client's IP address.
 */
final class RefusalPages {
    private static final String TEMPLATE = HaproxyDraft.resource("refusal.html");

    private static final String OUTSIDE = page("Only on the local network", """
            <p><b>%[var(txn.host)]</b> accepts only clients on its LAN, and your address is %[var(txn.client)].</p>
            <p>Connect to that network or its VPN, and reload this page.</p>
            """);

    private static final String UNLISTED = page("No access to this page", """
            <p>You are logged in as <b>%[var(txn.user)]</b>. Ask the administrator of <b>%[var(txn.host)]</b> for access.</p>
            <p><a href="https://%[str(url),map_str(login-page.map),field(3,/)]/login.html?apps">See your apps, or log out</a></p>
            """);

    private static final String EXPIRED = page("The login did not finish", """
            <p>It has expired, or was started in another browser. Check that this browser allows cookies.</p>
            <p><a href="./">Open %[var(txn.host)] again</a></p>
            """);

    static final Map<String, String> FILES =
            Map.of("refused-outside.html", OUTSIDE, "refused-unlisted.html", UNLISTED, "refused-expired.html", EXPIRED);

    private RefusalPages() {}

    private static String page(String title, String body) {
        return TEMPLATE.replace("@TITLE@", title).replace("@BODY@", body);
    }
}
