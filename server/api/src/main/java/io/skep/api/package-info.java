/** The Docker Engine HTTP API server: listeners, connections, TLS and route assembly. */
@NullMarked
package io.skep.api;

import org.jspecify.annotations.NullMarked;
