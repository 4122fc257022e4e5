package io.skep.apitypes.dashboard;

import com.google.protobuf.ByteString;

/**
 * The result of {@code navigator.credentials.get}.
 *
 * @param userHandle the login's ID
 * @param credentialId the passkey's ID
 * @param clientData WebAuthn's {@code clientDataJSON}
 * @param authenticatorData WebAuthn's {@code authenticatorData}
 * @param signature covers both
 */
public record PasskeyAssertion(
        ByteString userHandle,
        ByteString credentialId,
        ByteString clientData,
        ByteString authenticatorData,
        ByteString signature) {}
