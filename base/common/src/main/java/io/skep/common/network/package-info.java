/** Network settings and firewall advice, which the daemon and the client share. */
@NullMarked
package io.skep.common.network;

import org.jspecify.annotations.NullMarked;
