/** Logins to the dashboard behind the HTTPS proxy. */
@NullMarked
package io.skep.control.login;

import org.jspecify.annotations.NullMarked;
