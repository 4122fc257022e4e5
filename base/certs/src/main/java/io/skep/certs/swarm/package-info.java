/** The swarm's PKI: root CA, node certificates and their renewal, join tokens and unlock keys. */
@NullMarked
package io.skep.certs.swarm;

import org.jspecify.annotations.NullMarked;
