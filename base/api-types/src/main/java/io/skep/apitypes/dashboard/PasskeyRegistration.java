package io.skep.apitypes.dashboard;

import com.google.protobuf.ByteString;

/**
 * The result of {@code navigator.credentials.create}.
 *
 * @param invitation the invitation's token
 * @param credentialId the passkey's ID
 * @param clientData WebAuthn's {@code clientDataJSON}
 * @param authenticatorData WebAuthn's {@code authenticatorData}
 * @param publicKey in DER
 * @param algorithm the key's COSE algorithm
 */
public record PasskeyRegistration(
        String invitation,
        ByteString credentialId,
        ByteString clientData,
        ByteString authenticatorData,
        ByteString publicKey,
        int algorithm) {}
