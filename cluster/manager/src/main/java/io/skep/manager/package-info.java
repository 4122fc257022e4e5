/** The manager: assembles the CA, dispatcher, log broker, relays and leader into one gRPC server. */
@NullMarked
package io.skep.manager;

import org.jspecify.annotations.NullMarked;
