/**
 * Logins to the dashboard behind the HTTPS proxy.
 *
 * <p>The login in front of apps is here too, and so are users, which are derived from access rules and logins. Start
 * with {@link DashboardLogins}, {@link DashboardSite}, {@link AppLogins} and {@link Person}.
 */
@NullMarked
package io.skep.control.access.login;

import org.jspecify.annotations.NullMarked;
