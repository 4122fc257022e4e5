/** Observes and changes one host: Skep or Docker Engine, its configuration and its firewall. */
@NullMarked
package io.skep.provision.host;

import org.jspecify.annotations.NullMarked;
