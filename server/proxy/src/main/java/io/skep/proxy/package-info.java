/** The data plane of the HTTPS proxy: configures and supervises this node's HAProxy. */
@NullMarked
package io.skep.proxy;

import org.jspecify.annotations.NullMarked;
