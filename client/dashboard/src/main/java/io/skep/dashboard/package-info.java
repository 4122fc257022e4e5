/**
 * The web dashboard: its static files and a loopback server that proxies the Docker API for them.
 *
 * <ul>
 *   <li>{@link DashboardServer}, {@link BrowserAuthenticator}: serves the files, and proxies the API for authenticated
 *       browsers.
 *   <li>{@link HostedDashboard}, {@link SessionAuthenticator}: the same on a manager, as a child process that the
 *       daemon's {@code DashboardProcess} starts.
 * </ul>
 */
@NullMarked
package io.skep.dashboard;

import org.jspecify.annotations.NullMarked;
