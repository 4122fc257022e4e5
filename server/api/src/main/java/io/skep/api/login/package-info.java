/**
 * The dashboard's logins: invitations, passkeys and sessions.
 *
 * <p>Start with {@link SessionEndpoints} and {@link PasskeyVerifier}.
 */
@NullMarked
package io.skep.api.login;

import org.jspecify.annotations.NullMarked;
