/** Support for calls to the generated services. */
@NullMarked
package io.skep.wire.rpc;

import org.jspecify.annotations.NullMarked;
