package io.skep.apitypes.dashboard;

import io.skep.apitypes.json.OmitEmpty;
import org.jspecify.annotations.Nullable;

/**
 * A new invitation.
 *
 * @param id the login's ID
 * @param url the link, which works once
 * @param rootUrl the page with the root certificate, if the dashboard's certificate is from the private CA
 * @param rootFingerprint the SHA-256 fingerprint of that root
 * @param sessionMax as in the request
 */
public record InvitationLink(
        String id,
        String url,
        @OmitEmpty String rootUrl,
        @OmitEmpty String rootFingerprint,
        @Nullable Long sessionMax) {
    /** Omits the secrets. */
    @Override
    public String toString() {
        return "InvitationLink";
    }
}
