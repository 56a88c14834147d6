#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
r"""Makes meanings.bin, the vectors of 50,000 English words that node/catalogue/meaning.c reads.

It needs word vectors and word frequencies from conda-forge:

    micromamba create -p FOLDER -c conda-forge \
        spacy-model-en_core_web_lg=3.8.0 spacy-lookups-data=1.0.5 click
    FOLDER/bin/python node/catalogue/meanings.py node/catalogue/meanings.bin

A text's vector is the sum of its words' vectors, in which frequent words are short (SIF: Arora,
Liang and Ma, 2017). No question or tool of the benchmark is used.
"""

import collections
import gzip
import importlib.util
import json
import pathlib
import re
import sys

import numpy
import spacy

WORDS = 50000
DIMENSIONS = 192
FREQUENT = 1e-3  # word frequency at which a word's vector is halved; frequent words count less
COMMON = 3  # number of principal directions to remove, because all texts are alike along them
SPLITTER = pathlib.Path(__file__).with_name("words.c")  # has the list of stop words


def stop_words():
    found = re.search(r"empty_words\[\] = {(.*?)}", SPLITTER.read_text(encoding="ascii"), re.DOTALL)
    return set(re.findall(r'"(\w+)"', found[1]))


def frequent_words(vocabulary):
    """Returns the most frequent words that have a vector, and their shares of all words."""
    folder = pathlib.Path(importlib.util.find_spec("spacy_lookups_data").origin).parent
    with gzip.open(folder / "data/en_lexeme_prob.json.gz", "rt", encoding="utf-8") as file:
        logs = json.load(file)
    shares = collections.Counter()  # "PDF" and "pdf" are one word
    for word, log in logs.items():
        shares[word.lower()] += numpy.exp(log)
    skipped = stop_words()
    # Words that are mostly capitalised are left out: "Kai" says nothing about what a peer does.
    known = [word for word in shares if word not in skipped and word in logs
             and logs[word] >= logs.get(word.capitalize(), logs[word])
             and re.fullmatch("[a-z0-9]{2,24}", word) and vocabulary.has_vector(word)]
    known = sorted(known, key=lambda word: (-shares[word], word))[:WORDS]
    return known, numpy.array([shares[word] for word in known])


def principal(vectors):
    """Returns the principal directions of the vectors as columns, the strongest first."""
    return numpy.linalg.eigh(vectors.T @ vectors)[1][:, ::-1]


def unit(vectors):
    return vectors / (numpy.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-9)


def evened(vectors):
    """Keeps the strongest dimensions, shrinks those that would outweigh the others, and mixes them.

    All dimensions then matter equally, so that 2 bits for each lose little.
    """
    strengths, directions = numpy.linalg.eigh(vectors.T @ vectors)
    kept = directions[:, -DIMENSIONS:] / strengths[-DIMENSIONS:] ** 0.25
    chance = numpy.random.default_rng(1).normal(size=(DIMENSIONS, DIMENSIONS))
    return vectors @ kept @ numpy.linalg.qr(chance)[0]


def word_hash(word):
    """Returns the FNV-1a hash of the word."""
    value = 2166136261
    for byte in word.encode():
        value = (value ^ byte) * 16777619 % 2**32
    return value.to_bytes(4, "big")


def packed(vectors):
    """Yields each vector as one byte for its length, and two bits for each dimension."""
    lengths = numpy.linalg.norm(vectors, axis=1)
    steps = numpy.floor(unit(vectors) * numpy.sqrt(DIMENSIONS)).clip(-2, 1).astype(int) + 2
    for length, step in zip(lengths / lengths.max(), steps):
        quads = step.reshape(-1, 4) @ [1, 4, 16, 64]
        yield bytes([max(1, round(255 * length)), *quads])


def main():
    vocabulary = spacy.load("en_core_web_lg").vocab
    words, shares = frequent_words(vocabulary)
    vectors = unit(numpy.array([vocabulary.get_vector(word) for word in words], dtype=float))
    vectors -= shares / shares.sum() @ vectors
    common = principal(vectors * numpy.sqrt(shares)[:, None])[:, :COMMON]
    vectors -= vectors @ common @ common.T
    vectors = evened(vectors * (FREQUENT / (FREQUENT + shares))[:, None])
    entries = sorted(word_hash(word) + code for word, code in zip(words, packed(vectors)))
    pathlib.Path(sys.argv[1]).write_bytes(b"".join(entries))


if __name__ == "__main__":
    main()
