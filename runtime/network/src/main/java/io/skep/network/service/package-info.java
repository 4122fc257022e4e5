@NullMarked
package io.skep.network.service;

import org.jspecify.annotations.NullMarked;
