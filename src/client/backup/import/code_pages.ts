// Windows PowerShell's `>` decodes a program's UTF-8 with the OEM code page, and saves the result as UTF-16: é becomes
// ├⌐.
import { isUtf8 } from "node:buffer";

/** Bytes 128 to 255 of code pages 437 (US), 850 (Western Europe), 852 (Central Europe) and 866 (Cyrillic). */
const CODE_PAGES: readonly string[] = [
  "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
  "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\xa0",
  "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐" +
  "└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\xad±‗¾¶§÷¸°¨·¹³²■\xa0",
  "ÇüéâäůćçłëŐőîŹÄĆÉĹĺôöĽľŚśÖÜŤťŁ×čáíóúĄąŽžĘę¬źČş«»░▒▓│┤ÁÂĚŞ╣║╗╝Żż┐" +
  "└┴┬├─┼Ăă╚╔╩╦╠═╬¤đĐĎËďŇÍÎě┘┌█▄ŢŮ▀ÓßÔŃńňŠšŔÚŕŰýÝţ´\xad˝˛ˇ˘§÷¸°¨˙űŘř■\xa0",
  "АБВГДЕЖЗИЙКЛМНОПРСТУФХЦЧШЩЪЫЬЭЮЯабвгдежзийклмноп░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
  "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀рстуфхцчшщъыьэюяЁёЄєЇїЎў°∙·√№¤■\xa0",
];
/**
 * Matches the letter case of a real word. Words such as ÍÑIGO and рад decode as UTF-8 by chance, but garbled text mixes
 * cases.
 */
const WORD = /^\p{Lu}*$|^\p{Lu}?\p{Ll}*$/u;
/**
 * Recognizes garbled accented Latin letters in unlisted code pages too, because their first byte maps to the same
 * characters.
 */
const GARBLED_LATIN = /^[├─┼][^\s\u2500-\u25ff]/;

/** Encoding the text with the same code page yields the program's bytes again. */
export const MAY_BE_GARBLED = "PowerShell's > may have garbled the text beyond ASCII. If so, repair it there with " +
  "`Get-Content FILE | Set-Content -Encoding Oem NEW_FILE`, and load that file instead";

/** Judges by the first runs of characters beyond ASCII, because PowerShell garbles all of them. */
export function looksGarbled(text: string): boolean {
  // Test at most twelve characters of a run. Twelve bytes hold a whole number of UTF-8 sequences, whether of two, three
  // or four bytes.
  return text.matchAll(/([\x80-\uffff]{2,12})[\x80-\uffff]*/g).take(100).some(([, run = ""]) => {
    // A character that the code page lacks becomes 255, which is never valid in UTF-8.
    const bytesIn = (page: string) => Uint8Array.from(run, (one) => page.includes(one) ? 128 + page.indexOf(one) : 255);
    return !WORD.test(run) && (GARBLED_LATIN.test(run) || CODE_PAGES.map(bytesIn).some(isUtf8));
  });
}
