/** The web dashboard: its static files and a loopback server that proxies the Docker API for them. */
@NullMarked
package io.skep.dashboard;

import org.jspecify.annotations.NullMarked;
