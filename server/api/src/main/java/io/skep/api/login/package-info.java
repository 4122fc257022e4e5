/** The dashboard's logins: invitations, passkeys and sessions. */
@NullMarked
package io.skep.api.login;

import org.jspecify.annotations.NullMarked;
