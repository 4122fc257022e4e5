/** The HTTPS proxy and its certificates. */
@NullMarked
package io.skep.apitypes.proxy;

import org.jspecify.annotations.NullMarked;
